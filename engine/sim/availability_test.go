package sim_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/sim"
)

var acknowledged = regexp.MustCompile(`^\s*(\S+)  v\d+ is acknowledged at \d+ of (\S+) by`)

// longestOutage returns the longest time, within the given period, that any partition went without acknowledging a
// write.
func longestOutage(trace string, from, to time.Duration) (longest time.Duration) {
	last := map[string]time.Duration{"flights/0": from, "flights/1": from, "routes/0": from}
	for line := range strings.Lines(trace) {
		m := acknowledged.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		at, err := time.ParseDuration(m[1])
		if err != nil || at < from || at > to {
			continue
		}
		longest = max(longest, at-last[m[2]])
		last[m[2]] = at
	}
	for _, at := range last {
		longest = max(longest, to-at)
	}
	return longest
}

// When any one broker fails, writes must resume within a time limit. The limit allows for the broker's session timeout
// (600 ms), a controller election (up to 600 ms) and the client's backoff (up to 250 ms). The session timeout is
// needed to detect an isolated or paused broker, whose connections stay open.
func TestOutageWhenOneBrokerFails(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	const begin, strikes, well = time.Second, 3 * time.Second, 7 * time.Second
	const setUp = 2 * time.Second // the time that the simulator spends starting the cluster before it injects faults
	type fault struct {
		what, end string
		longest   time.Duration
	}
	for _, fault := range []fault{
		{"crash", "restart", 1600 * time.Millisecond}, {"pause", "resume", 1600 * time.Millisecond}, {"cut", "heal", 1600 * time.Millisecond},
		// Allow a longer outage for a slow broker. It keeps sending heartbeats, so the controller takes longer to fence it.
		{"slow", "fast", 2500 * time.Millisecond},
		{"disk error", "disk well", 1600 * time.Millisecond},
	} {
		t.Run(fault.what, func(t *testing.T) {
			t.Parallel()
			var gaps []time.Duration
			for seed := uint64(1); seed <= 2; seed++ {
				for broker := 1; broker <= 3; broker++ {
					s := sim.Schedule{Config: sim.Config{Seed: seed, Controller: "quorum", Acks: "quorum"}}
					for at := begin; at < well; at += 20 * time.Millisecond {
						s.Steps = append(s.Steps, sim.Step{At: at, What: "produce", A: 1 + len(s.Steps)%3})
					}
					s.Steps = append(s.Steps, sim.Step{At: strikes, What: fault.what, A: broker}, sim.Step{At: well, What: fault.end, A: broker})
					r, err := sim.Run(s)
					require.NoError(t, err)
					require.Empty(t, r.Violations)
					gaps = append(gaps, longestOutage(r.Trace, setUp+begin+time.Second, setUp+well-time.Second))
				}
			}
			slices.Sort(gaps)
			t.Logf("no writes to some partition for %v (median), %v (longest) of virtual time", gaps[len(gaps)/2], gaps[len(gaps)-1])
			assert.Less(t, gaps[len(gaps)-1], fault.longest)
		})
	}
}
