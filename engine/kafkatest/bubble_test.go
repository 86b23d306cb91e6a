package kafkatest_test

import (
	"net/http"
	"net/http/httptest"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
)

// inVirtualTime relies on the clock of a bubble, which starts in the year 2000.
func inVirtualTime() bool { return time.Now().UTC().Year() == 2000 }

func TestSweepChoosesTheClockThatAServiceNeeds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		virtual bool
		start   func(t testing.TB, p *kafkatest.Process)
	}{
		"endless goroutine": {true, func(testing.TB, *kafkatest.Process) {
			go func() {
				for range time.Tick(time.Second) {
				}
			}()
		}},
		"signal handler": {true, func(t testing.TB, p *kafkatest.Process) {
			_, stop := signal.NotifyContext(p.Ctx, syscall.SIGHUP)
			t.Cleanup(stop)
		}},
		"HTTP server": {false, func(t testing.TB, _ *kafkatest.Process) {
			t.Cleanup(httptest.NewServer(http.NotFoundHandler()).Close)
		}},
		"dialer": {false, func(_ testing.TB, p *kafkatest.Process) {
			writeOrder(p.Ctx, append(p.Opts, kgo.Dialer(p.DialContext))...)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.Sweep(t, oneTopic, func(t testing.TB, r *kafkatest.Run) {
				if r.Fault != "" && r.Fault != kafkatest.LostResponse {
					t.Skip("one fault is enough")
				}
				r.Job(func(p *kafkatest.Process) error {
					c.start(t, p)
					return p.Call(p.Ctx, "save", "x", nil)
				})
				assert.Equal(t, c.virtual, inVirtualTime())
			})
		})
	}
}
