package lab

import "strings"

// panicLocation finds the innermost function in a stack trace that belongs to a notebook cell.
// It returns the text " in FUNCTION" for an error message, or "" if there is no such function.
func panicLocation(stack string) string {
	for line := range strings.Lines(stack) {
		if name, is := strings.CutPrefix(line, "main."); is && !strings.HasPrefix(name, "main.") {
			name, _, _ = strings.Cut(strings.NewReplacer("(*", "", ").", ".").Replace(name), "(")
			name, _, _ = strings.Cut(name, ".func") // attribute a closure to its enclosing function
			return " in " + name
		}
	}
	return ""
}
