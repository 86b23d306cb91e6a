package nbtest

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A cell's package has the path "main" in the kernel, but its import path in a test binary. The
// path is a part of function names, of the names of generic types, and of what gob writes.

var (
	// readsPath matches code that can get at the path of another package, or at its own callers.
	readsPath = regexp.MustCompile(`"(encoding/gob|runtime/pprof)"|\bAddSource\b|` +
		`\.(Callers?|CallersFrames|FuncForPC|Stack|PrintStack|PkgPath|Testing)\b|\.Source\(\)`)
	namesTypes = regexp.MustCompile(`%[-+ \d.*\[\]]*(T|#[-+ \d.*\[\]]*v)|"reflect"`)
	// showsPath matches output that has the path, or a function that package lab found by it.
	showsPath = regexp.MustCompile(`\bmain\b|\bpanic in `)
)

// seesPackagePath reports whether the cell's result may depend on the path of its package. A wrong
// true only makes the test slower.
func (s *step) seesPackagePath(m *module, n *notebook) (bool, error) {
	p := s.program
	if p == nil || p.compileError != "" || !s.runs() {
		return false, nil
	}

	code := ImportBlock(p.Imports) + p.code(n)
	printed := append([]string{s.stored.Stdout, s.stored.Stderr}, s.stored.Displays...)
	if readsPath.MatchString(code) || namesTypes.MatchString(code) ||
		slices.ContainsFunc(printed, showsPath.MatchString) {
		return true, nil
	}

	// The path of a %test cell is random in the kernel, and its assertion libraries read it.
	if p.isTest {
		return false, nil
	}
	for _, i := range p.Imports {
		if reads, err := m.readsPath(i.Path); reads || err != nil {
			return reads, err
		}
	}
	return false, nil
}

// A packageSource is what go list says about a package.
type packageSource struct {
	ImportPath, Dir            string
	GoFiles, CgoFiles, Imports []string
}

// readsPath reports whether a package or one of its dependencies has code that can get at a cell's
// path. The standard library and Logbook do not count.
func (m *module) readsPath(path string) (bool, error) {
	below, isLogbook := strings.CutPrefix(path, ModulePath()+"/")
	top, _, _ := strings.Cut(below, "/")
	if isLogbook && slices.Contains([]string{"engine", "internal", "tutorials"}, top) {
		return false, nil
	}
	if _, err := os.Stat(filepath.Join(m.goroot, "src", path)); err == nil {
		return false, nil
	}
	if reads, ok := m.pathReaders[path]; ok {
		return reads, nil
	}

	source, err := m.source(path)
	if err != nil {
		return false, err
	}

	reads := false
	for _, name := range slices.Concat(source.GoFiles, source.CgoFiles) {
		code, err := os.ReadFile(filepath.Join(source.Dir, name))
		if err != nil {
			return false, err
		}
		reads = reads || readsPath.Match(code)
	}
	for _, imported := range source.Imports {
		if reads {
			break
		}
		reads, err = m.readsPath(imported)
		if err != nil {
			return false, err
		}
	}
	m.pathReaders[path] = reads
	return reads, nil
}

// source describes a package. One run of the go command also lists its dependencies.
func (m *module) source(path string) (packageSource, error) {
	if source, ok := m.sources[path]; ok || path == "C" {
		return source, nil
	}

	const fields = "-json=ImportPath,Dir,GoFiles,CgoFiles,Imports"
	out, err := m.run(nil, "list", "-e", "-deps", "-buildvcs=false", fields, "--", path)
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var source packageSource
		err = d.Decode(&source)
		m.sources[source.ImportPath] = source
	}
	return m.sources[path], err
}
