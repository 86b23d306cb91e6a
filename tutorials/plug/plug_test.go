package plug

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"logbook/engine/lab"
)

func TestTryReportsBrokenAnswers(t *testing.T) {
	var none []int
	for want, answer := range map[string]func(done <-chan int) int{
		"NOT STARTED: write f": func(<-chan int) int { panic(lab.YourTurn("write f")) },
		"f(3): panic: runtime error: index out of range [3] with length 0": func(<-chan int) int { return none[3] },
		"f(3): timed out after 10s waiting for your code to return; look for an infinite loop " +
			"or a deadlock, and remove debugging prints": func(done <-chan int) int { return <-done },
		"f(3) returns -1": func(<-chan int) int { return -1 },
	} {
		for _, onEngineGoroutine := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				done := make(chan int)
				defer close(done)
				adapter := func() {
					if n := Call("f(3)", func() int { return answer(done) }); n < 0 {
						Stop("f(3) returns %d", n)
					}
					t.Error("the engine went on with a broken answer")
				}
				cleanedUp := false
				err := Try(func() {
					if onEngineGoroutine {
						go adapter()
						<-done
						return
					}
					defer func() { cleanedUp = true }()
					adapter()
				})
				require.EqualError(t, err, want)
				require.Equal(t, !onEngineGoroutine, cleanedUp)
			})
		}
	}
}

func TestStopPanicsOutsideAnExperiment(t *testing.T) {
	require.NoError(t, Try(func() {}))
	require.PanicsWithError(t, "no partition 7", func() { Stop("no partition %d", 7) })
}

func ExampleRun() {
	Run(func() { Call("f()", func() int { return 1 }) })
	Run(func() { panic(lab.YourTurn("write f")) })
	Run(func() { panic("disk full") })
	// Output:
	// NOT STARTED: write f, then run this cell again
	// STOPPED: panic: disk full
}
