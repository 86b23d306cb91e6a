package lab

import "strings"

// panicLocation finds the innermost function in a stack trace that belongs to a notebook cell.
// It returns the text " in FUNCTION" for an error message, or "" if there is no such function.
func panicLocation(stack string) string {
	for line := range strings.Lines(stack) {
		if name, is := cutLearnersPackage(line); is && !strings.HasPrefix(name, "main.") {
			name, _, _ = strings.Cut(strings.NewReplacer("(*", "", ").", ".").Replace(name), "(")
			name, _, _ = strings.Cut(name, ".func") // attribute a closure to its enclosing function
			return " in " + name
		}
	}
	return ""
}

// cutLearnersPackage returns the function in a line of a stack trace, if it is in a cell or in an
// exercise that make start has copied. There, a cell's main function is named like cell04.
func cutLearnersPackage(line string) (function string, ok bool) {
	_, rest, isExercise := strings.Cut(line, "/mine/exercises/")
	if !isExercise || strings.HasPrefix(line, "\t") || strings.HasPrefix(line, "created by ") {
		return strings.CutPrefix(line, "main.")
	}

	_, function, _ = strings.Cut(rest, ".")
	afterNumber := strings.TrimLeft(strings.TrimPrefix(function, "cell"), "0123456789")
	return function, !strings.HasPrefix(afterNumber, ".")
}
