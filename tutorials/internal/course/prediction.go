package course

import "strings"

// These lines of a lesson's source fold an output that answers a prediction.
const (
	OutputBegin = "<details><summary>Output</summary>"
	OutputEnd   = "</details><!-- /output -->"
)

// AwaitsAnswer reports whether a prediction is open after some prose, given whether one was open
// before it. An explanation or a new section closes it.
func AwaitsAnswer(prose string, wasOpen bool) bool {
	question := strings.LastIndex(prose, "**Predict:")
	end := max(strings.LastIndex(prose, "<summary>Explanation"), strings.LastIndex("\n"+prose, "\n## "))
	return question > end || (wasOpen && end < 0)
}
