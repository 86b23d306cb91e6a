package kafkatest

import (
	"cmp"
	"fmt"
)

// A Fault is what goes wrong at one point of a [Sweep].
type Fault string

// The faults of a sweep. RetriableError and PermanentError hit only Kafka requests.
const (
	LostRequest    Fault = "lost-request"    // the connection breaks, and nothing is applied
	LostResponse   Fault = "lost-response"   // it is applied, and the connection breaks
	RetriableError Fault = "retriable-error" // the broker refuses it with an error that clients retry
	PermanentError Fault = "permanent-error" // the broker refuses it, once, with an error that clients do not retry
	CrashBefore    Fault = "crash-before"    // the process is killed, and nothing is applied
	CrashAfter     Fault = "crash-after"     // it is applied, and the process is killed before it knows
	Sigterm        Fault = "sigterm"         // Process.Ctx is canceled
	Outage         Fault = "outage"          // from the first one on, all writes, or all calls of one name, fail for a long time
)

// Variants of those faults. They have runs of their own, but Run.Fault shows the fault that they
// vary, since a test must allow the same outcomes.
const (
	timeout            Fault = "timeout"
	sigtermAfter       Fault = "sigterm-after"
	partitionError     Fault = "partition-error"
	latePartitionError Fault = "late-partition-error"
)

var variantOf = map[Fault]Fault{
	timeout:            LostRequest,
	sigtermAfter:       Sigterm,
	partitionError:     PermanentError,
	latePartitionError: PermanentError,
}

// base returns the fault that f is a variant of, or f.
func (f Fault) base() Fault { return cmp.Or(variantOf[f], f) }

var faultDescriptions = map[Fault]string{
	LostRequest:    "the connection broke before the request arrived",
	LostResponse:   "the request was applied, but its response was lost",
	RetriableError: "the broker refused the request with a retriable error",
	PermanentError: "the broker refused the request with a permanent error",
	CrashBefore:    "the process was killed before the request arrived",
	CrashAfter:     "the request was applied, and the process was killed before the response",
	Sigterm:        "the process got SIGTERM",
	Outage:         "this and the following requests of its kind failed for a long time",

	timeout:            "the call hung, and had no effect",
	sigtermAfter:       "the process got SIGTERM just as the call succeeded",
	partitionError:     "the broker refused one partition of the request, and then accepted any others",
	latePartitionError: "the broker refused one partition of the request, after accepting any others",
}

// The faults that apply to each kind of point.
var (
	requestFaults = []Fault{LostRequest, LostResponse, RetriableError, PermanentError, CrashBefore, CrashAfter, Sigterm}
	produceFaults = []Fault{
		LostRequest, LostResponse, RetriableError, PermanentError, CrashBefore, CrashAfter, Sigterm,
		Outage, partitionError, latePartitionError,
	}
	unansweredFaults = []Fault{LostRequest, RetriableError, PermanentError, CrashBefore, CrashAfter, Sigterm, Outage} // acks=0
	callFaults       = []Fault{LostRequest, LostResponse, CrashBefore, CrashAfter, Sigterm, Outage, timeout, sigtermAfter}
	handoverFaults   = []Fault{Sigterm}
)

// A series is a kind of step that a service repeats: a type of request, the calls of one name, or the handover of a
// record between the service and its client.
type series struct {
	label string
	kind  seriesKind
}

type seriesKind int

const (
	requestSeries seriesKind = iota
	callSeries
	handoverSeries
)

// A point is a place in a series, counted from 1. Requests are counted in records, so that batching moves no point:
// Produce-3 is the request that carries the third record, and OffsetCommit-3 the first that commits three.
type point struct {
	series
	n int
}

// An injection is a fault at a point. The zero value is no fault.
type injection struct {
	point
	fault        Fault
	severalPolls bool // each fetch returns one batch, and Cluster.Produce writes one for each record
}

// severalPollsName is the subtest that holds the runs with severalPolls.
const severalPollsName = "several-polls"

func (i injection) name() string { return fmt.Sprintf("%s-%d/%s", i.label, i.n, i.fault) }
