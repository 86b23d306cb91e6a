package nbtest

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/nbtest/expect"
)

var (
	// commandStart matches what precedes a command, in a shell or in a call of package exec.
	commandStart = regexp.MustCompile(`Command(?:Context)?\((?:[\w.()]+,\s*)?["\x60]|[;&|(]|\b(?:then|do)\s`)
	// runsScript matches the file that a line runs, perhaps with an interpreter.
	runsScript = regexp.MustCompile(
		`(?m)^\s*(?:(?:sh|bash|source|python3?|go"?,? "?run)["\x60 ,]+(?:-\w+["\x60 ,]+)*)?([\w./-]+)`)
)

// readScript returns the code of a file that a cell writes, or of a small text file, or "". Its name
// is relative to the notebook.
func (f *pathFinder) readScript(name string) string {
	const maxSize = 1 << 20
	text := f.written[name]
	file := filepath.Join(f.dir, name)
	if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && info.Size() < maxSize {
		data, _ := os.ReadFile(file) // a cell cannot run what it cannot read
		text += string(data)
	}
	if strings.Contains(text, "\x00") {
		return ""
	}
	return text
}

// scriptsRunBy returns the code of the scripts that some code runs, and of those that they run.
func (f *pathFinder) scriptsRunBy(code string) (scripts string) {
	seen := map[string]bool{}
	for queue := []string{code}; len(queue) > 0; queue = queue[1:] {
		lines := commandStart.ReplaceAllString(queue[0], "\n")
		for _, match := range runsScript.FindAllStringSubmatch(lines, -1) {
			for _, dir := range f.dirs {
				name := path.Join(dir, match[1])
				if script := f.readScript(name); script != "" && !seen[name] {
					seen[name] = true
					queue = append(queue, joinLines(expect.Code(script))+"\n")
					scripts += queue[len(queue)-1]
				}
			}
		}
	}
	return scripts
}

// addScripts counts the words of each script that is named as if a cell had them. However it is
// started, a script that empties an outside folder must get a copy.
func (f *pathFinder) addScripts(names []string) {
	seen := map[string]bool{}
	for queue := f.resolve(names); len(queue) > 0; queue = queue[1:] {
		name := queue[0]
		if seen[name] {
			continue
		}
		seen[name] = true

		script := f.readScript(name)
		if strings.HasPrefix(script, "#!") || slices.Contains([]string{".sh", ".bash", ".py", ".mk"}, path.Ext(name)) {
			before := len(f.words)
			f.addWords(script)
			queue = append(queue, f.resolve(f.words[before:])...)
		}
	}
}
