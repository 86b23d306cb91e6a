package course

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// A Task is what a lesson says about its exercise, as plain text.
type Task struct {
	Title    string
	Text     string // from the heading to the sentence that names the exercise's file
	Hints    []string
	Solution string
}

var (
	taskSection = regexp.MustCompile("(?s)\n## Exercise: ([^\n]+)\n(.*?)\nWithout Jupyter, (.*?)\n```go answer\n(.*?)\n```")
	hintFold    = regexp.MustCompile(`(?s)<summary>Hint[^<]*</summary>(.*?)</details>`)
)

// ParseTask finds the exercise in a lesson's source, and reports whether there is one.
func ParseTask(source string) (Task, bool) {
	match := taskSection.FindStringSubmatch(strings.ReplaceAll(source, "\r\n", "\n"))
	if match == nil {
		return Task{}, false
	}

	t := Task{Title: match[1], Text: plainText(match[2]), Solution: match[4]}
	for _, hint := range hintFold.FindAllStringSubmatch(match[3], -1) {
		t.Hints = append(t.Hints, plainText(hint[1]))
	}
	return t, true
}

var (
	tableHead = regexp.MustCompile(`(?m)^\| .* \| (.*) \|\n\| --- \| --- \|$`)
	tableRow  = regexp.MustCompile(`(?m)^\| (.*) \| (.*) \|$`)
	link      = regexp.MustCompile("(`[^`]*`)" + `|\[([^\]]*)\]\([^)]*\)`)
	emphasis  = regexp.MustCompile("(`[^`]*`)" + `|\*+([^*\n]+)\*+`)
)

// plainText removes links and emphasis from Markdown, and makes a list of a table with two columns.
func plainText(text string) string {
	text = tableHead.ReplaceAllString(text, "These are the $1:")
	text = tableRow.ReplaceAllString(text, "- $1: $2")
	text = link.ReplaceAllString(text, "$1$2")
	return strings.TrimSpace(emphasis.ReplaceAllString(text, "$1$2"))
}

// margin matches a line's indentation, and the marker of a list item.
var margin = regexp.MustCompile(`^\s*(- |\d\. )?`)

// Wrap breaks long lines at spaces, so that they fit in width columns, and keeps their indentation.
func Wrap(text string, width int) string {
	var out []string
	for line := range strings.SplitSeq(text, "\n") {
		indent := len(margin.FindString(line))
		for utf8.RuneCountInString(line) > width {
			space := strings.LastIndex(string([]rune(line)[:width+1]), " ")
			if space <= indent {
				break // the terminal breaks a word that is this long
			}
			out = append(out, line[:space])
			line = strings.Repeat(" ", indent) + line[space+1:]
		}
		out = append(out, line)
	}
	return strings.Join(out, "\n")
}
