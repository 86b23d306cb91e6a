package nbtest

import (
	"fmt"
	"slices"
	"strings"
)

// CompareRuns returns an error for the first cell that failed in the notebook at path again, or that printed something else
// than in the notebook at path stored. The two must have the same cells.
func CompareRuns(stored, again string) error {
	first, err := readNotebook(stored)
	if err != nil {
		return err
	}
	second, err := readNotebook(again)
	if err != nil {
		return err
	}
	for i, c := range second.cells {
		want, got := first.cells[i].stored, c.stored
		got.Output = want.Tolerance.Adjust(want.Output, got.Output, want.AnyOrder)
		switch {
		case got.Failed:
			return fmt.Errorf("%s, cell %d failed in the kernel", stored, c.number)
		case want.Ignored == "" && (got.Stdout != want.Stdout || got.Stderr != want.Stderr || !slices.Equal(got.Displays, want.Displays)):
			return fmt.Errorf("%s, cell %d printed something else in the kernel; run the notebook and save it:\n%s",
				stored, c.number, strings.Join(append([]string{got.Stdout, got.Stderr}, got.Displays...), "\n"))
		}
	}
	return nil
}
