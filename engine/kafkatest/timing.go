package kafkatest

import "time"

// timing holds the durations of a run.
type timing struct {
	callTiming
	interval time.Duration // of the clients' autocommits and fetches
	hold     time.Duration // of a call before CrashBefore, so that a commit can overtake it
	outage   time.Duration
	settle   time.Duration // for something that is not expected to take any time
	recovery time.Duration // for a restarted consumer without lag to repeat a heldWrite
	patience time.Duration // for the service to make progress
	maxPause time.Duration // between two looks at the service
}

// callTiming holds the durations of Process.Call. With the zero value, a call takes no time.
type callTiming struct {
	latency     time.Duration // before a call is numbered, and again before its effect
	refusal     time.Duration // in an outage, so that a loop of retries lets the clock advance
	signal      time.Duration // for the service's goroutines to pass SIGTERM on
	timeout     time.Duration // of a call without a deadline
	maxDeadline time.Duration // the longest that is waited for
}

var realTiming = timing{
	latency:     time.Millisecond,
	signal:      50 * time.Millisecond,
	timeout:     3 * time.Second,
	maxDeadline: 10 * time.Second,
	interval:    100 * time.Millisecond,
	hold:        400 * time.Millisecond,
	outage:      5 * time.Second,
	settle:      time.Second,
	recovery:    3 * time.Second,
	patience:    10 * time.Second,
	maxPause:    50 * time.Millisecond,
}

var virtualTiming = timing{
	latency:     time.Millisecond,
	refusal:     100 * time.Millisecond,
	signal:      time.Millisecond,
	timeout:     90 * time.Second,
	maxDeadline: 10 * time.Minute,
	interval:    time.Second,
	hold:        15 * time.Second,
	outage:      5 * time.Minute,
	settle:      15 * time.Second,
	recovery:    time.Minute,
	patience:    10 * time.Minute,
	maxPause:    time.Minute,
}

const minPause = 5 * time.Millisecond

// Process.Dial cannot configure a client, so these allow for its own settings.
const (
	dialerHold     = 2 * time.Second       // sarama commits every second
	dialerFetchGap = 50 * time.Millisecond // these clients fetch without waiting for a poll
)

// The durations of a heldWrite, on either clock.
const (
	maxWriteHold = 1500 * time.Millisecond // above a commit interval, and below most deadlines
	writeGrace   = 100 * time.Millisecond  // for the work between an asynchronous write and a commit
)
