package nbtest

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/nbtest/runner"
)

var (
	legacyVaries      = regexp.MustCompile(`(?mi)(^|\s)(//|#) ?test: ?output varies\b`)
	legacySkip        = regexp.MustCompile(`(?mi)(^|\s)(//|#) ?test: ?skip\b`)
	legacyTestCommand = regexp.MustCompile(`\b(notebook|go)\s+test\b`)
	legacyTestLog     = regexp.MustCompile(`(?m)^ +(\S+\.go|\S.*#cell\d+):\d+: `)
	legacyLogTime     = regexp.MustCompile(`\d{4}/\d\d/\d\d \d\d:\d\d:\d\d(\.\d+)?`)
	legacyTestReport  = regexp.MustCompile(`(?m)(=== (RUN|PAUSE|CONT|NAME) .*|^ *--- (PASS|SKIP|BENCH): .*|--- PASS: .*|^PASS|` +
		`^(goos|goarch|pkg|cpu|coverage): .*|^Benchmark\S*(\s+\d+\s.*)?|^\s+\d+\s+[\d.]+ ns/op.*)\n`)
)

// matchesEarlierRelease reports whether release 1.4 or 1.5 stored digest in d for the notebook.
func matchesEarlierRelease(n *notebook, d *directory, digest string) bool {
	return digest == legacyDigest(n) || (isFromRelease15(d) && digest == release15Digest(n))
}

// legacyDigest returns the digest that release 1.4 stored in its tests, which Check still accepts.
func legacyDigest(n *notebook) string {
	h := sha256.New()
	for _, c := range n.cells {
		s, compared := legacyOutput(c)
		if !compared {
			s.NotebookOutput = runner.NotebookOutput{}
		}
		fmt.Fprintf(h, "%q %q %t %q %q %q %t %t %t\n",
			c.heading, c.text, s.Skipped, s.Stdout, s.Stderr, s.Displays, s.Failed, s.Interrupted, compared)
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}

func legacyOutput(c *cell) (s runner.NotebookSaved, compared bool) {
	tags := c.saved.Metadata.Tags
	if slices.Contains(tags, "skip-test") || legacySkip.MatchString(c.text) {
		return runner.NotebookSaved{Skipped: true}, false
	}

	s = c.saved.Stored()
	var isTest, startsTest bool
	if magic, input := cellMagic(c.text); magic != nil {
		startsTest = magic[0] != "%%writefile" && legacyTestCommand.MatchString(input)
	} else {
		for _, command := range Split(c.text).Commands {
			name, _ := command.magic()
			isTest = isTest || name == "test"
			startsTest = startsTest || (command.Text[0] == '!' && legacyTestCommand.MatchString(command.Text))
			if name != "goworkfix" {
				s.RemoveMessages("%" + name)
			}
		}
	}

	if isTest {
		s.Stdout = legacyTestReport.ReplaceAllString(s.Stdout, "")
		s.Stdout = legacyTestLog.ReplaceAllString(s.Stdout, "")
	}
	s.Stdout = runner.NotebookText(s.Stdout)
	s.Stderr = strings.ReplaceAll(s.Stderr, "warning: GOCOVERDIR not set, no coverage data emitted\n", "")
	s.Stderr = legacyLogTime.ReplaceAllString(runner.NotebookText(s.Stderr), "YYYY/MM/DD hh:mm:ss")

	varies := slices.Contains(tags, "output-varies") || legacyVaries.MatchString(c.text)
	hasRun := c.saved.Count != nil || len(c.saved.Outputs) > 0
	return s, hasRun && !s.Failed && !s.Interrupted && !startsTest && !varies
}

// releaseWarning says why a test that an earlier release generated is unsafe, or returns "".
func releaseWarning(d *directory) string {
	switch {
	case isFromRelease15(d):
		return "regenerate its test, which is from release 1.5 and can corrupt a log " +
			"that a cell opens, because it copies some of the log's files and links to others"
	case bytes.Contains(d.files[runnerFile], []byte("func NotebookLinks(")):
		return "regenerate its test, which is from release 1.5.1 and can change your files or " +
			"pass falsely, because it uses the originals once the cells name more than 1 GiB"
	}
	return ""
}

func isFromRelease15(d *directory) bool {
	return bytes.Contains(d.files[runnerFile], []byte("func (f *notebookFiles) checkLinks("))
}

// release15Digest returns the digest of release 1.5, which left out the verdicts of %test cells.
func release15Digest(n *notebook) string {
	old := notebook{cells: n.cells, file: &runner.NotebookFile{}}
	for _, c := range n.cells {
		saved := c.saved
		if c.stored.PassedTests != nil || c.stored.FailedTests != nil {
			saved.Outputs = slices.Clone(saved.Outputs)
			for i := range saved.Outputs {
				saved.Outputs[i].Text = ""
			}
		}
		old.file.Cells = append(old.file.Cells, saved)
	}
	return old.digest()
}
