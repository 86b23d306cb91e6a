package track

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"logbook/tutorials/internal/course"
)

// TextFile returns the reader's Markdown copy of a lesson, whose cells run without Jupyter.
func TextFile(lesson string) string { return mine + "/lessons/" + lesson + ".md" }

// textFiles lists the lessons' Markdown copies. They are as deep in the checkout as their sources,
// so most links stay valid.
func textFiles(root string) (out []starterFile) {
	for _, part := range course.Parts() {
		for _, l := range part.Lessons {
			from := filepath.Join(root, "tutorials", l.Name, "README.md")
			if _, err := os.Stat(from); err == nil {
				out = append(out, starterFile{from: from, to: filepath.Join("lessons", l.Name+".md")})
			}
		}
	}
	return out
}

func (f starterFile) isText() bool { return filepath.Ext(f.to) == ".md" }

var (
	storedOutput = regexp.MustCompile("(?ms)^(```output\n.*?^```|<!-- one run -->\n.*?^<!-- /one run -->|" +
		course.OutputBegin + "|" + course.OutputEnd + ")\n+")
	cellStart = regexp.MustCompile("(?m)^```go$")
)

// readersText removes the outputs from a lesson's source, and puts its command above each cell.
func readersText(number string, source []byte) []byte {
	text := storedOutput.ReplaceAllString(strings.ReplaceAll(string(source), "\r\n", "\n"), "")
	text = strings.Replace(text, "/"+course.ExerciseFile+"`.", "/"+course.ExerciseFile+"`. The cells of this copy "+
		"do not see that file. To run your answer in the engine, press e in `make learn`.", 1)

	n := 0
	return []byte(cellStart.ReplaceAllStringFunc(text, func(fence string) string {
		n++
		return fmt.Sprintf("`make cells N=%s CELL=%d`\n\n%s", number, n, fence)
	}))
}
