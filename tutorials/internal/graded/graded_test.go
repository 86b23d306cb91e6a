package graded_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"logbook/tutorials/internal/graded"
	"logbook/tutorials/plug"
)

func TestOKNeedsTheGradersApproval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		done := make(chan error)
		defer close(done)
		for want, grader := range map[string]func(int) error{
			"^OK: fine$":                  func(int) error { return nil },
			"^REJECTED: .*: 7 is odd$":    func(int) error { return errors.New("7 is odd") },
			"^REJECTED: .*: panic: oops$": func(int) error { panic("oops") },
			"^REJECTED: .*: timed out":    func(int) error { return <-done },
		} {
			run := func(found plug.Verdict) plug.Verdict {
				return graded.Experiment(7, grader, func(string) plug.Verdict { return found })("f")
			}
			assert.Regexp(t, want, run(plug.OK("fine")))
			assert.EqualValues(t, "DAMAGE: lost", run(plug.Damage("lost")))
		}
	})
}
