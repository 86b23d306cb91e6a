// Package expect reads what a notebook has saved, and compares a cell's output with it. Generated
// tests include it, as package runner says.
package expect

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"go/scanner"
	"go/token"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"logbook/internal/notebook/cells"
)

// A Notebook is a notebook in nbformat 4.
type Notebook struct {
	Cells    []Cell
	NBFormat int
	Metadata struct {
		KernelSpec   struct{ Name, Language string }
		LanguageInfo struct{ Name string } `json:"language_info"`
	}
}

// A Cell is a cell in nbformat 4.
type Cell struct {
	Type     string `json:"cell_type"`
	Count    *int   `json:"execution_count"`
	Source   String
	Metadata struct{ Tags []string }
	Outputs  []struct {
		Type     string `json:"output_type"`
		Name     string
		Text     String
		Evalue   string
		Data     map[string]json.RawMessage
		Metadata map[string]any
	}
}

// A String is a string that a notebook may store as a list of lines.
type String string

// UnmarshalJSON accepts a string or a list of strings.
func (s *String) UnmarshalJSON(data []byte) error {
	if !bytes.HasPrefix(data, []byte("[")) {
		return json.Unmarshal(data, (*string)(s))
	}

	var lines []string
	err := json.Unmarshal(data, &lines)
	*s = String(strings.Join(lines, ""))
	return err
}

// Read reads a notebook's file.
func Read(name string) (*Notebook, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	return Parse(name, data)
}

// Parse decodes the content of a notebook's file.
func Parse(name string, data []byte) (*Notebook, error) {
	// Valid JSON has no line that starts like this.
	const marker = "\n<<<<<<<"
	if at := bytes.Index(data, []byte(marker)); at >= 0 || bytes.HasPrefix(data, []byte(marker[1:])) {
		line := 1
		if data[0] != '<' {
			line += bytes.Count(data[:at+1], []byte("\n"))
		}
		return nil, fmt.Errorf("%s has a merge conflict at line %d; resolve it in a text editor", name, line)
	}

	var file Notebook
	if err := json.Unmarshal(bytes.TrimPrefix(data, []byte("\uFEFF")), &file); err != nil {
		return nil, fmt.Errorf("%s is not a Jupyter notebook, which is JSON in UTF-8: %w", name, err)
	}
	return &file, nil
}

// Digest covers the code and what the test expects of it. Prose, execution counts and
// ignored output do not affect it. It is stored in tests, so later releases must recognize it.
func Digest(file *Notebook) string {
	h := sha256.New()
	for _, c := range file.Cells {
		if !c.HasCode() {
			continue
		}
		s := c.Expected()
		flags := []bool{s.Skipped, s.Excluded, s.Raises, s.Failed, s.Interrupted, s.Ignored == ""}
		for _, text := range []string{c.Text(), s.Stdout, s.Stderr} {
			writeQuoted(h, text)
			fmt.Fprint(h, " ")
		}
		fmt.Fprintf(h, "%q %v\n", s.Displays, flags)
		if s.PassedTests != nil || s.FailedTests != nil {
			fmt.Fprintf(h, "%q %q\n", s.PassedTests, s.FailedTests)
		}
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}

// writeQuoted writes text as the verb %q does, without holding a copy of all of it.
func writeQuoted(w io.Writer, text string) {
	fmt.Fprint(w, `"`)
	var quoted []byte
	for line := range strings.Lines(text) {
		quoted = strconv.AppendQuote(quoted[:0], line)
		_, _ = w.Write(quoted[1 : len(quoted)-1]) // w is a hash
	}
	fmt.Fprint(w, `"`)
}

// NoOutputs explains why a notebook without outputs does not match its test.
const NoOutputs = "it has no saved outputs, so if they were cleared or stripped, " +
	"as by nbstripout, first run all cells and commit it with its outputs"

// HasOutputs reports whether any cell has a saved output.
func (f *Notebook) HasOutputs() bool {
	return slices.ContainsFunc(f.Cells, func(c Cell) bool { return len(c.Outputs) > 0 })
}

// ClearOutputs makes it as if no cell had been run.
func (f *Notebook) ClearOutputs() {
	for i := range f.Cells {
		f.Cells[i].Count = nil
		f.Cells[i].Outputs = nil
	}
}

// Outputs returns the saved output of each code cell, by its number.
func (f *Notebook) Outputs() map[int]Output {
	outputs := map[int]Output{}
	for _, c := range f.Cells {
		if c.HasCode() {
			outputs[len(outputs)+1] = c.Stored().Output
		}
	}
	return outputs
}

// Text returns the cell's source, with Unix line endings and no byte order mark.
func (c Cell) Text() string {
	return strings.ReplaceAll(strings.TrimPrefix(string(c.Source), "\uFEFF"), "\r\n", "\n")
}

// plainText is Text, without Go's block comments, and without the prefix that makes a command a
// comment.
func (c Cell) plainText() string {
	text := c.Text()
	if words, _ := cells.CellMagic(text); words == nil && strings.Contains(text, "/*") {
		code := cells.Split(text).Code
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile("", -1, len(code)), []byte(code), nil, scanner.ScanComments)
		for _, kind, comment := s.Scan(); kind != token.EOF; _, kind, comment = s.Scan() {
			if kind == token.COMMENT && strings.HasPrefix(comment, "/*") {
				text = strings.Replace(text, comment, " ", 1)
			}
		}
	}
	return strings.ReplaceAll("\n"+text, "\n"+cells.CommentPrefix, "\n")[1:]
}

// HasCode reports whether "Run all" gives the cell a number.
func (c Cell) HasCode() bool {
	return c.Type == "code" && strings.TrimSpace(c.Text()) != ""
}

// HasError reports whether the cell was saved with an error whose message ends with suffix.
func (c Cell) HasError(suffix string) bool {
	for _, o := range c.Outputs {
		if o.Type == "error" && strings.HasSuffix(o.Evalue, suffix) {
			return true
		}
	}
	return false
}

// Saved is the saved outcome of a cell, and the rules for comparing it.
type Saved struct {
	Output
	RichOnly    []string // the media types of rich output that has no text version
	Transient   bool     // it has a progress line or the warning of lab.Dir, which are not among RichOnly
	Failed      bool
	Interrupted bool
	Ignored     string // why the output is not compared

	PassedTests, FailedTests []string // of a %test cell that is expected to fail

	Skipped     bool // it does not run, but its declarations count
	Excluded    bool // by the tag skip-execution, so that not even they do
	Raises      bool
	AnyOrder    bool
	IgnoresRich bool
	InPlace     bool // the whole notebook runs on the original files
	Patterns    []string
	Tolerance   Tolerance
	Copies      []string // files to copy, however large
	Unknown     []string // comments that start with "test:", but are not rules
	Err         error    // about an invalid rule or output
}

// NeverRun is a value of Saved.Ignored.
const NeverRun = "the notebook stores none, since the cell has not been run"

var interruption = regexp.MustCompile(`\^C\n(signal: |exit status )`)

// transient matches the HTML of a progress line that has ended, and that of every release's
// warning about a cell that has run before.
var transient = regexp.MustCompile(
	`^(<div id="progress_\w+"></div>)?$|has run before, and continues from the files it left\.`)

// Stream returns what the cell printed to stdout or to stderr.
func (c Cell) Stream(name string) string {
	var pieces []string
	for _, o := range c.Outputs {
		if o.Name == name {
			pieces = append(pieces, string(o.Text))
		}
	}
	return strings.Join(pieces, "")
}

// Stored returns the cell's outputs, before any rule is applied. Markdown is its own text version,
// unless the cell ignores rich output.
func (c Cell) Stored() (s Saved) {
	var rules Saved
	rules.readRules(c.plainText(), nil)

	for _, o := range c.Outputs {
		plain, hasText := o.Data["text/plain"]
		if len(o.Data) == 1 && !hasText && !rules.IgnoresRich {
			plain, hasText = o.Data["text/markdown"]
		}
		var html String
		switch {
		case o.Metadata[VerdictKey] != nil:
		case o.Type == "error":
			s.Failed = true
		case o.Name == "stdout" || o.Name == "stderr":
		case hasText:
			var text String
			s.Err = cmp.Or(s.Err, json.Unmarshal(plain, &text))
			s.Displays = append(s.Displays, string(text))
		case json.Unmarshal(o.Data["text/html"], &html) == nil && transient.MatchString(string(html)):
			s.Transient = true
		default:
			s.RichOnly = slices.AppendSeq(s.RichOnly, maps.Keys(o.Data))
		}
	}

	s.Stdout = c.Stream("stdout")
	s.Stderr = replaceAll(otherMessage, c.Stream("stderr"), "")
	s.Pieces = append(c.pieces("stdout"), c.pieces("stderr")...)
	slices.Sort(s.RichOnly)
	s.RichOnly = slices.Compact(s.RichOnly)
	s.Interrupted = interruption.MatchString(Text(s.Stderr))
	return s
}

// Expected returns the cell's outputs without what the test does not compare.
func (c Cell) Expected() Saved {
	s := c.Stored()
	varies := s.readRules(c.plainText(), c.Metadata.Tags)
	commands, hasGo := commandKinds(c.Text())
	for _, command := range commands {
		s.RemoveMessages(command)
	}

	switch {
	case s.Skipped:
		return Saved{Skipped: true, Excluded: s.Excluded, Ignored: "the cell is skipped"}
	case s.Failed && !s.Raises:
		s.Ignored = "the cell failed in the kernel"
	case s.Interrupted:
		s.Ignored = "the cell was interrupted"
	case slices.Contains(commands, "!test") && !hasGo:
		s.Ignored = "it includes that of a test command"
	case slices.Contains(commands, "%test"):
		s.Ignored = "assertions decide a %test cell"
		if s.Failed {
			s.PassedTests, s.FailedTests = SavedVerdicts(s.Stdout, !varies)
		}
	case varies:
		s.Ignored = "it varies"
	case c.Count == nil && len(c.Outputs) == 0:
		s.Ignored = NeverRun
	}
	if s.Ignored != "" {
		s.Output = Output{}
		s.RichOnly = nil
		s.Transient = false
	}

	s.Output = s.normalize(s.Failed).mask(s.Patterns)
	tidy := func(text string) string {
		if !s.AnyOrder {
			return strings.TrimRight(text, "\n")
		}
		return strings.Join(splitLines(text, true), "\n")
	}
	s.Stdout = tidy(s.Stdout)
	s.Stderr = tidy(s.Stderr)
	if s.AnyOrder {
		s.Displays = splitLines(strings.Join(s.Displays, "\n"), true)
	}
	return s
}

var (
	// stringOrComment matches a string or a comment, in Go or in a shell.
	stringOrComment = regexp.MustCompile(`(?m)"(?:\\.|[^"\\\n])*"|'[^'\n]*'|\x60[^\x60]*\x60|` +
		`(?:^|[ \t])/\*\s(?s:.*?)\*/|(?:^!?|[ \t;])(?://|#)(.*)`)

	ruleComment   = regexp.MustCompile(`(?i)^\s*test:\s*(.*?)\s*$`)
	variesRule    = regexp.MustCompile(`(?i)^output varies\b`)
	patternRule   = regexp.MustCompile(`(?i)^ignore pattern\s+`)
	toleranceRule = regexp.MustCompile(`(?i)^tolerance($|\s+[^\pL\s])`) // not a sentence
	// skipRule accepts a reason, but not a sentence such as "Test: skip duplicates".
	skipRule = regexp.MustCompile(`^\s*(test: ?skip\s|(?i:test: ?skip)(\s*$|[.,;:!]|\s+[^\w\s]))`)
)

// readRules reads the tags and the comments that start with "test:".
func (s *Saved) readRules(text string, tags []string) (varies bool) {
	s.Excluded = slices.Contains(tags, "skip-execution")
	s.Skipped = s.Excluded || slices.Contains(tags, "skip-test")
	s.Raises = slices.Contains(tags, "raises-exception")
	varies = slices.Contains(tags, "output-varies")

	for _, token := range stringOrComment.FindAllStringSubmatch(text, -1) {
		match := ruleComment.FindStringSubmatch(token[1])
		if match == nil {
			continue
		}
		switch rule := match[1]; {
		case skipRule.MatchString(token[1]):
			s.Skipped = true
		case variesRule.MatchString(rule):
			varies = true
		case strings.EqualFold(rule, "ignore order"):
			s.AnyOrder = true
		case strings.EqualFold(rule, "ignore rich output"):
			s.IgnoresRich = true
		case strings.EqualFold(strings.Join(strings.Fields(rule), " "), "in place"):
			s.InPlace = true
		case strings.HasPrefix(rule, "copy "):
			s.Copies = append(s.Copies, strings.TrimSpace(rule[len("copy "):]))
		case toleranceRule.MatchString(rule):
			limits, err := parseTolerance(rule[len("tolerance"):])
			s.Tolerance, s.Err = append(s.Tolerance, limits...), cmp.Or(s.Err, err)
		case patternRule.MatchString(rule):
			pattern := patternRule.ReplaceAllString(rule, "")
			if _, err := regexp.Compile(pattern); err != nil {
				s.Err = fmt.Errorf("test: %s: %w", rule, err)
				continue
			}
			s.Patterns = append(s.Patterns, pattern)
		default:
			s.Unknown = append(s.Unknown, strings.TrimSpace(token[1]))
		}
	}
	return varies
}

// Code returns Go code or a shell script without its comments.
func Code(text string) string {
	return stringOrComment.ReplaceAllStringFunc(text, func(token string) string {
		if strings.ContainsAny(token[:1], "\"'`") {
			return token
		}
		return ""
	})
}

var (
	echo        = regexp.MustCompile(`\b(echo|printf)\s("[^"$]*"|'[^']*'|[^"';&|$\n])*`)
	testCommand = regexp.MustCompile(`\b(notebook|go)[ \t]+test\b`)
)

// StartsTest reports whether a script would generate or run the test from within it.
func StartsTest(script string) bool {
	return testCommand.MatchString(echo.ReplaceAllString(Code(script), ""))
}

// commandKinds returns the kinds of commands in a cell: a name such as "%env", "!*" for a shell
// command in the kernel's module, or "!test" for one that starts a test. Comments are not Go here.
func commandKinds(text string) (commands []string, hasGo bool) {
	if words, _ := cells.CellMagic(text); words != nil {
		if words[0] != "%%writefile" && StartsTest(text) {
			return []string{"!test"}, false
		}
		return nil, false
	}

	source := cells.Split(text)
	for _, c := range source.Commands {
		clear(source.Lines[c.Line-1 : c.LastLine])
		switch name, _ := c.Magic(); {
		case c.Text[0] == '%':
			commands = append(commands, "%"+name)
		case StartsTest(c.Text):
			commands = append(commands, "!test")
		case strings.HasPrefix(strings.TrimSpace(c.Text[1:]), "*"):
			commands = append(commands, "!*")
		}
	}
	return commands, strings.TrimSpace(Code(strings.Join(source.Lines, "\n"))) != ""
}

var (
	// commandMessages are what commands print in the kernel, but not in a test.
	commandMessages = map[string]*regexp.Regexp{
		"%env":       regexp.MustCompile(`Set: .*="(.*)"\n`),
		"%cd":        regexp.MustCompile(`(Changed directory to|Current directory:) ".*"\n`),
		"%goflags":   regexp.MustCompile(`%goflags=\[.*\]\n`),
		"%reset":     regexp.MustCompile(`\* State reset: all memorized declarations discarded\.\n`),
		"%rm":        removal,
		"%remove":    removal,
		"%goworkfix": regexp.MustCompile(`(?m)^\t- .*[Rr]eplace rule for module .*\n`),
		"!*":         regexp.MustCompile(`(?m)^go: .*\n(\tgo .*\n)*`),
		"!test":      regexp.MustCompile(`(?m)^((ok|\?) +\t|note: .*\.ipynb: |wrote .*-test/;|.*-test/ is up to date).*\n`),
	}
	removal      = regexp.MustCompile(`\. (removed (import|const|type|var|func) .*|key ".*" not found in any definition, not removed)\n`)
	otherMessage = regexp.MustCompile(`"%\S*" unknown or not implemented yet\.|Cell contents (written|appended) to ".*"\.\n`)
)

// RemoveMessages removes the kernel's messages about a command.
func (s *Saved) RemoveMessages(command string) {
	if message := commandMessages[command]; message != nil {
		s.Stdout = replaceAll(message, s.Stdout, "")
		s.Stderr = replaceAll(message, s.Stderr, "")
	}
}
