package runner

import (
	"fmt"
	"os"

	"logbook/internal/notebook/nbtest/sandbox"
)

// mustKeepScratch reports whether the scratch directory may hold the user's only version of a file.
// It fails the test if it finds one.
func (k *kernel) mustKeepScratch() bool {
	if k.files == nil {
		return false
	}

	missing := k.files.FindMissing()
	if name := k.files.FindMovedIn(k.scratch, missing, k.mayMove, k.started); name != "" {
		k.movedOriginal = true
		fmt.Fprintf(os.Stderr, "%s: a cell seems to have moved a file into the test's temporary copy, "+
			"so that is kept; move back %s, with any others there, and %s\n",
			k.name, name, sandbox.MoveAdvice)
		return true
	}

	if missing != nil {
		fmt.Fprintf(os.Stderr, "%s: %s is gone; in case a cell moved it, the test's copy is kept in %s\n",
			k.name, missing[0], k.scratch)
	}
	return missing != nil
}
