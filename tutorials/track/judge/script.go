package judge

import (
	"errors"
	"fmt"
	"math/rand/v2"
)

// A script is a sequence of events applied to a part. Scripts are generated from fixed seeds, so failures are
// reproducible.

// maxExtraSteps is how much longer the last script is than the first, which has three steps.
const maxExtraSteps = 60

// runScripts runs random scripts of increasing length. It shrinks the first one that fails, and reports its steps.
func runScripts[S fmt.Stringer](scripts int, draw func(rng *rand.Rand) S, run func([]S) error) error {
	run = catchPanics(run)
	for seed := range scripts {
		rng := rand.New(rand.NewPCG(uint64(seed), 7))
		script := make([]S, 3+seed*maxExtraSteps/scripts)
		for i := range script {
			script[i] = draw(rng)
		}
		err := run(script)
		if err == nil {
			continue
		}

		script, err = shrink(script, err, run)
		var s story
		for _, event := range script {
			s.tell(event.String())
		}
		var later interface{ After() string }
		if errors.As(err, &later) {
			s.tell(later.After())
		}
		return s.verdict(err)
	}
	return nil
}

// catchPanics makes a panic a failure of the script, so that its steps are reported.
func catchPanics[S any](run func([]S) error) func([]S) error {
	return func(script []S) (err error) {
		defer func() {
			switch v := recover().(type) {
			case nil:
			case YourTurn:
				panic(v)
			default:
				err = panicError(v)
			}
		}()
		return run(script)
	}
}

// shrink removes steps from a script that has failed, for as long as it still fails. It also
// returns the last failure, which a part that fails at random might not repeat.
func shrink[S any](script []S, failure error, run func([]S) error) ([]S, error) {
	for n := len(script) / 2; n > 0; {
		smaller := false
		for i := 0; i+n <= len(script); {
			less := append(append([]S{}, script[:i]...), script[i+n:]...)
			if err := run(less); err != nil {
				script = less
				failure = err
				smaller = true
			} else {
				i += n
			}
		}
		if !smaller {
			n /= 2
		}
	}
	return script, failure
}
