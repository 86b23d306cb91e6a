package expect

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// An Output is the text that a cell printed.
type Output struct {
	Stdout, Stderr string
	Displays       []string // the text versions of rich output

	Pieces  []Pieces // of a saved output
	redrawn []string // the final states of the redrawn lines in a test's output
}

// Text returns output as Jupyter shows it, without trailing newlines.
func Text(output string) string { return strings.TrimRight(render(output), "\n") }

// render applies carriage returns and backspaces.
func render(output string) string {
	if !strings.ContainsAny(output, "\r\b") && utf8.ValidString(output) {
		return output
	}

	var text strings.Builder
	var line []rune
	column := 0
	for _, r := range output + "\n" {
		switch {
		case r == '\n':
			text.WriteString(string(line) + "\n")
			line, column = nil, 0
		case r == '\r':
			column = 0
		case r == '\b':
			column = max(column-1, 0)
		case column < len(line):
			line[column] = r
			column++
		default:
			line = append(line, r)
			column++
		}
	}
	return strings.TrimSuffix(text.String(), "\n")
}

var (
	logTime   = regexp.MustCompile(`\d{4}/\d\d/\d\d \d\d:\d\d:\d\d(\.\d+)? `)
	logFile   = regexp.MustCompile(`(/\S*)?\bmain\.go:\d+: `)
	panicLine = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)
	// goMessage matches what depends on the module cache or the flags of go test.
	goMessage = regexp.MustCompile(`(?m)^go: downloading .*\n|` +
		`warning: GOCOVERDIR not set.*\n|program not built with -cover\n`)
	// workspaceNote matches the notes of notebooks/kernel/workspace.py. They are about the
	// kernel's workspace, which a test does not use.
	workspaceNote = regexp.MustCompile(
		`note: cells use .*; to override the workspace, run: !\*go work edit .*\n|` +
			`note: cells run without .*; correct that, and restart the kernel\n`)
)

func (o Output) apply(change func(string) string) Output {
	each := func(texts []string) (changed []string) {
		for _, text := range texts {
			changed = append(changed, change(text))
		}
		return changed
	}

	changed := Output{Stdout: change(o.Stdout), Stderr: change(o.Stderr)}
	changed.Displays = each(o.Displays)
	changed.redrawn = each(o.redrawn)
	for _, p := range o.Pieces {
		changed.Pieces = append(changed.Pieces, Pieces{change(p.Line), each(p.Parts)})
	}
	return changed
}

// normalize masks the prefixes of package log, and removes the kernel's note on module versions. Of
// the standard error of a cell that failed, it keeps only the message of the panic.
func (o Output) normalize(failed bool) Output {
	o.Stderr = replaceAll(goMessage, o.Stderr, "")
	if failed {
		o.Stderr = panicLine.FindString(o.Stderr)
	}
	return o.apply(func(text string) string {
		text = render(replaceAll(workspaceNote, text, ""))
		text = replaceAll(logTime, text, "YYYY/MM/DD hh:mm:ss ")
		if !strings.Contains(text, "main.go:") { // the pattern is slow
			return text
		}
		return logFile.ReplaceAllString(text, "FILE:LINE: ")
	})
}

// replaceAll is ReplaceAllString, but does not copy a text without a match.
func replaceAll(re *regexp.Regexp, text, replacement string) string {
	if !re.MatchString(text) {
		return text
	}
	return re.ReplaceAllString(text, replacement)
}

// mask replaces the matches of valid patterns. It works by line, so that it hides no missing line.
func (o Output) mask(patterns []string) Output {
	placeholder := func(match string) string {
		if match == "" {
			return ""
		}
		return "…"
	}
	for _, pattern := range patterns {
		re := regexp.MustCompile(pattern)
		o = o.apply(func(text string) string {
			lines := strings.Split(text, "\n")
			for i, line := range lines {
				lines[i] = re.ReplaceAllStringFunc(line, placeholder)
			}
			return strings.Join(lines, "\n")
		})
	}
	return o
}

// pathElement matches an element of an absolute path in text. It may contain spaces, but
// does not end as the text before another path would.
const pathElement = `(?:/[^/\n\t:"]*[^/\s:"'=,(\[{<])`

var defaultLab = regexp.MustCompile(
	`(` + pathElement + `*/(?:\.build|logbook)/lab)/`)

// withLabOf replaces lab, the parent of the test's scratch directories, with the one in the stored
// output. If LOGBOOK_LAB was set in the kernel, that is the path before the same name.
func (o Output) withLabOf(stored Output, lab string) Output {
	name := regexp.MustCompile(regexp.QuoteMeta(lab) + `(/[\w-]+)`).FindStringSubmatch(o.all())
	match := defaultLab.FindStringSubmatch(stored.all())
	if match == nil && name != nil {
		beforeName := regexp.MustCompile(`(` + pathElement + `+?)` + name[1] + `([^\w-]|$)`)
		match = beforeName.FindStringSubmatch(stored.all())
	}
	if match == nil {
		return o
	}
	return o.apply(func(text string) string { return strings.ReplaceAll(text, lab, match[1]) })
}

func (o Output) all() string {
	return strings.Join(append([]string{o.Stdout, o.Stderr}, o.Displays...), "\n")
}

// difference describes the first difference of got from the stored output o, or returns "".
func (o Output) difference(got Output, anyOrder bool) string {
	// Outside a notebook, displays are printed. Their place among the other lines is not known,
	// because the kernel receives them through another pipe.
	if anyOrder {
		o.Stdout = strings.Join(append(slices.Clone(o.Displays), o.Stdout), "\n")
		o.Displays = nil
	}
	before := ""
	for _, text := range o.Displays {
		at := displayIndex(got.Stdout, text)
		if at < 0 {
			closest := closestLines(got.Stdout, text)
			return cmp.Or(diffLines("a picture or table", text, closest, false, sameLine),
				"the cell no longer displays:\n"+text)
		}
		before += got.Stdout[:at]
		got.Stdout = got.Stdout[at+len(text)+1:]
	}

	same := o.lineMatcher(got)
	return cmp.Or(
		diffLines("the output", o.Stdout, before+got.Stdout, anyOrder, same),
		diffLines("the standard error", o.Stderr, got.Stderr, anyOrder, same))
}

// closestLines returns the consecutive lines of stdout that are most like a display's text.
func closestLines(stdout, text string) string {
	want := strings.Split(text, "\n")
	got := strings.Split(stdout, "\n")

	var closest []string
	best := -1
	for start := range got {
		lines := got[start:min(start+len(want), len(got))]
		shared := 0
		for i, line := range lines {
			n := 0
			for n < min(len(line), len(want[i])) && line[n] == want[i][n] {
				n++
			}
			shared += n
		}
		if lines[0] == want[0] {
			shared += len(text) // the display starts here, even if it has lost lines
		}

		if shared > best {
			best = shared
			closest = lines
		}
	}
	return strings.Join(closest, "\n")
}

// displayIndex returns where a display was printed, preferably at the start of a line, or -1.
func displayIndex(stdout, text string) int {
	if at := strings.Index("\n"+stdout, "\n"+text+"\n"); at >= 0 {
		return at
	}
	return strings.Index(stdout, text+"\n")
}

// splitLines splits text. If order does not matter, it sorts the lines and drops empty ones.
func splitLines(text string, anyOrder bool) []string {
	text = strings.TrimRight(text, "\n")
	if text == "" {
		return nil
	}
	lines := strings.Split(text, "\n")
	if anyOrder {
		lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
		slices.Sort(lines)
	}
	return lines
}

func diffLines(stream, wantText, gotText string, anyOrder bool, same matcher) string {
	want := splitLines(wantText, anyOrder)
	got := splitLines(gotText, anyOrder)
	if anyOrder {
		want, got = unpaired(want, got, same)
	}

	quote := func(lines []string, i int) string {
		if i >= len(lines) {
			return "nothing"
		}
		return fmt.Sprintf("%q", lines[i])
	}
	for i := range max(len(want), len(got)) {
		stored := "" // an erased line at the end is not saved
		if i < len(want) {
			stored = want[i]
		}
		if i < len(got) && same(stored, got[i]) {
			continue
		}
		line := fmt.Sprint("line ", i+1)
		if anyOrder {
			line = "a line"
		}
		return fmt.Sprintf("%s of %s differs from the notebook\n got: %s\nwant: %s",
			line, stream, quote(got, i), quote(want, i))
	}
	return ""
}

// unpaired returns the lines of each sorted list that have no partner in the other.
func unpaired(want, got []string, same matcher) (missing, extra []string) {
	for _, line := range want {
		i, found := slices.BinarySearch(got, line)
		extra = append(extra, got[:i]...)
		got = got[i:]
		if found {
			got = got[1:]
		} else {
			missing = append(missing, line)
		}
	}
	extra = append(extra, got...)

	for len(missing) > 0 {
		i := slices.IndexFunc(extra, func(line string) bool { return same(missing[0], line) })
		if i < 0 {
			break
		}
		missing = missing[1:]
		extra = slices.Delete(extra, i, i+1)
	}
	return missing, extra
}

// sameLine allows for a character that the kernel read in two parts, and so stored as one
// U+FFFD for each byte.
func sameLine(stored, got string) bool {
	for _, r := range got {
		rest, ok := strings.CutPrefix(stored, string(r))
		if size := len(string(r)); !ok && size > 1 {
			rest, ok = strings.CutPrefix(stored, strings.Repeat("\uFFFD", size))
		}
		if !ok {
			return false
		}
		stored = rest
	}
	return stored == ""
}
