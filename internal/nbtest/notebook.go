package nbtest

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/nbtest/runner"
)

// A notebook holds what a test depends on.
type notebook struct {
	path  string // as the user gave it
	dir   string // absolute
	name  string
	cells []*cell
}

// A cell is a code cell that is not empty.
type cell struct {
	number  int
	heading string
	text    string
	skipped bool // by a tag or a comment
	stored  storedOutput
}

// storedOutput is a cell's output in the notebook, without what differs from run to run.
type storedOutput struct {
	stdout, stderr string
	displays       []string // the text versions of rich output
	richOnly       []string // the media types of rich output that has no text version
	failed         bool
	interrupted    bool
	ignored        string // why the output is not compared
}

// Text is a string that a notebook may store as a list of lines.
type Text string

// UnmarshalJSON accepts a string or a list of strings.
func (t *Text) UnmarshalJSON(data []byte) error {
	var lines []string
	if err := json.Unmarshal(data, &lines); err == nil {
		*t = Text(strings.Join(lines, ""))
		return nil
	}
	return json.Unmarshal(data, (*string)(t))
}

// fileCell is a cell in nbformat 4.
type fileCell struct {
	Type     string `json:"cell_type"`
	Count    *int   `json:"execution_count"`
	Source   Text
	Metadata struct{ Tags []string }
	Outputs  []struct {
		Type string `json:"output_type"`
		Name string
		Text Text
		Data map[string]json.RawMessage
	}
}

const byteOrderMark = "\uFEFF"

func readNotebook(path string) (*notebook, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(data, []byte{0xff, 0xfe}) || bytes.HasPrefix(data, []byte{0xfe, 0xff}) {
		return nil, fmt.Errorf("%s is in UTF-16; save it as UTF-8", path)
	}
	var file struct {
		Cells    []fileCell
		NBFormat int
		Metadata struct {
			KernelSpec   struct{ Language string }
			LanguageInfo struct{ Name string } `json:"language_info"`
		}
	}
	if err := json.Unmarshal(bytes.TrimPrefix(data, []byte(byteOrderMark)), &file); err != nil {
		return nil, fmt.Errorf("%s is not a Jupyter notebook: %w", path, err)
	}
	language := cmp.Or(file.Metadata.KernelSpec.Language, file.Metadata.LanguageInfo.Name, "go")
	switch {
	case file.NBFormat == 0:
		return nil, fmt.Errorf("%s is not a Jupyter notebook: it has no nbformat", path)
	case file.NBFormat != 4:
		return nil, fmt.Errorf("%s has nbformat %d; open it in Jupyter and save it, which converts it to 4", path, file.NBFormat)
	case !strings.EqualFold(language, "go"):
		return nil, fmt.Errorf("%s is a notebook in %s, not in Go; choose a GoNB kernel and save it", path, language)
	}
	n := &notebook{path: path, name: filepath.Base(path)}
	if n.dir, err = filepath.Abs(filepath.Dir(path)); err != nil {
		return nil, err
	}
	heading := ""
	for _, f := range file.Cells {
		text := strings.ReplaceAll(strings.TrimPrefix(string(f.Source), byteOrderMark), "\r\n", "\n")
		if f.Type == "markdown" {
			heading = LastHeading(text, heading)
		}
		if f.Type != "code" || strings.TrimSpace(text) == "" {
			continue
		}
		c := &cell{number: len(n.cells) + 1, heading: heading, text: text}
		if err := c.readOutputs(f); err != nil {
			return nil, fmt.Errorf("%s, cell %d: %w", path, c.number, err)
		}
		n.cells = append(n.cells, c)
	}
	if len(n.cells) == 0 {
		return nil, errors.New(path + " has no code to test; if it is open in Jupyter, save it first")
	}
	return n, nil
}

var markdownLink = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)

// LastHeading returns the last heading in Markdown text, without the targets of its links, or fallback if there is none.
func LastHeading(text, fallback string) string {
	inside := false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "```") {
			inside = !inside
		}
		if level, heading, ok := strings.Cut(strings.TrimSpace(line), " "); ok && !inside && level != "" && strings.Trim(level, "#") == "" {
			fallback = markdownLink.ReplaceAllString(heading, "$1")
		}
	}
	return fallback
}

var (
	variesComment = regexp.MustCompile(`(?mi)(^|\s)(//|#) ?test: ?output varies\b`)
	skipComment   = regexp.MustCompile(`(?mi)(^|\s)(//|#) ?test: ?skip\b`)
	// kernelMessages are the kernel's own messages, by the commands that print them.
	kernelMessages = map[string]*regexp.Regexp{
		"env":     regexp.MustCompile(`Set: .*="(.*)"\n`),
		"cd":      regexp.MustCompile(`(Changed directory to|Current directory:) ".*"\n`),
		"goflags": regexp.MustCompile(`%goflags=\[.*\]\n`),
		"reset":   regexp.MustCompile(`\* State reset: all memorized declarations discarded\.\n`),
		"rm":      removalMessage,
		"remove":  removalMessage,
	}
	removalMessage = regexp.MustCompile(`\. (removed (import|const|type|var|func) .*|key ".*" not found in any definition, not removed)\n`)
	interruption   = regexp.MustCompile(`\^C\n(signal: |exit status )`)
	otherMessage   = regexp.MustCompile(`"%\S*" unknown or not implemented yet\.|Cell contents (written|appended) to ".*"\.\n`)
)

const neverRun = "the notebook stores none, since the cell has not been run"

func (c *cell) readOutputs(f fileCell) error {
	c.skipped = slices.Contains(f.Metadata.Tags, "skip-test") || skipComment.MatchString(c.text)
	s := &c.stored
	for _, o := range f.Outputs {
		plain, hasText := o.Data["text/plain"]
		switch {
		case o.Type == "error":
			s.failed = true
		case o.Name == "stdout":
			s.stdout += string(o.Text)
		case o.Name == "stderr":
			s.stderr += string(o.Text)
		case hasText:
			var text Text
			if err := json.Unmarshal(plain, &text); err != nil {
				return err
			}
			s.displays = append(s.displays, string(text))
		default:
			s.richOnly = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(s.richOnly, maps.Keys(o.Data)))))
		}
	}
	isTest, startsTest := false, false
	if magic, input := cellMagic(c.text); magic != nil {
		startsTest = magic[0] != "%%writefile" && testCommand.MatchString(input)
	} else {
		for _, command := range Split(c.text).Commands {
			name, _ := command.magic()
			isTest = isTest || name == "test"
			startsTest = startsTest || (command.Text[0] == '!' && testCommand.MatchString(command.Text))
			if message := kernelMessages[name]; message != nil {
				s.stdout, s.stderr = message.ReplaceAllString(s.stdout, ""), message.ReplaceAllString(s.stderr, "")
			}
		}
	}
	s.stdout = runner.NotebookText(s.stdout, isTest)
	s.stderr = runner.NotebookLog(otherMessage.ReplaceAllString(s.stderr, ""))
	switch interrupted := interruption.MatchString(s.stderr); {
	case c.skipped:
		*s = storedOutput{ignored: "the cell is skipped"}
	case s.failed:
		*s = storedOutput{failed: true, interrupted: interrupted, ignored: "the cell failed in the kernel"}
	case interrupted:
		*s = storedOutput{interrupted: true, ignored: "the cell was interrupted"}
	case startsTest:
		*s = storedOutput{ignored: "it includes that of a test command"}
	case slices.Contains(f.Metadata.Tags, "output-varies") || variesComment.MatchString(c.text):
		*s = storedOutput{ignored: "it varies"}
	case f.Count == nil && len(f.Outputs) == 0:
		s.ignored = neverRun
	}
	return nil
}

// digest changes if the notebook's test does. Prose, execution counts and timings do not affect it.
func (n *notebook) digest() string {
	h := sha256.New()
	for _, c := range n.cells {
		s := c.stored
		fmt.Fprintf(h, "%q %q %t %q %q %q %t %t %t\n", c.heading, c.text, c.skipped, s.stdout, s.stderr, s.displays, s.failed, s.interrupted, s.ignored == "")
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}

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
		switch {
		case got.failed:
			return fmt.Errorf("%s, cell %d failed in the kernel", stored, c.number)
		case want.ignored == "" && (got.stdout != want.stdout || got.stderr != want.stderr || !slices.Equal(got.displays, want.displays)):
			return fmt.Errorf("%s, cell %d printed something else in the kernel; run the notebook and save it:\n%s",
				stored, c.number, strings.Join(append([]string{got.stdout, got.stderr}, got.displays...), "\n"))
		}
	}
	return nil
}
