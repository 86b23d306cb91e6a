package track

import "logbook/tutorials/track/internal/verdict"

// readVerdict returns the state of a notebook's exercises. A half-solved lesson is Failing, like a
// step of which only some checks pass.
func readVerdict(path string) (State, error) {
	progress, err := verdict.Read(path)
	if err != nil {
		return "", err
	}

	switch progress {
	case verdict.NotStarted:
		return NotBegun, nil
	case verdict.Passed:
		return Passed, nil
	default:
		return Failing, nil
	}
}
