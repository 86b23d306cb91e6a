package session

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// The files of the kernel's module that notebooks/kernel/workspace.py writes.
const (
	workspaceFile = "logbook.work"
	// leftOutFile exists if the notebook's own module is not in the workspace. It has the module's
	// path, and then the reason.
	leftOutFile = "left-out.txt"
	noteFile    = "note.txt" // that reason, until the user has seen it
)

// A builder runs the go command for cells.
type builder struct {
	Config
	Options
	// isAhead makes it work at low priority and offline, and only for the cache.
	isAhead bool
}

// A buildError has what the go command said about a file.
type buildError struct {
	file   *file
	output string
}

func (e *buildError) Error() string { return e.output }

// build sets the imports of a program, and builds it. A failure of the go command is a *buildError.
func (b *builder) build(ctx context.Context, p *cells.Program) (*file, error) {
	if b.fakeBuild != nil {
		return b.fakeBuild(p)
	}

	imports, err := b.fixImports(ctx, newFile(p, b.Extra).text())
	if err != nil {
		return nil, err
	}
	if err := p.SetImports(imports); err != nil {
		return nil, err
	}

	f := newFile(p, b.Extra)
	f.path = filepath.Join(b.Dir, b.fileName())
	f.built = f.path
	if !b.isAhead {
		if err := writeSource(f.path, f.text()); err != nil {
			return nil, err
		}
	}

	scratch := filepath.Join(b.Dir, ".tmp")
	if err := os.MkdirAll(scratch, 0o700); err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch) // a go command that is killed leaves its files

	// An earlier cell's process may still be running it, and the go command could take it for current.
	os.Remove(b.Output)

	e := b.entryFor(p, f)
	switch {
	case e != nil:
		f.built = e.source
	case b.isAhead:
		return nil, errors.New("the program cannot be cached")
	}

	err = b.link(ctx, f, scratch)
	if _, lost := os.Stat(f.built); err != nil && lost != nil && !b.isAhead {
		f.built, e = f.path, nil // the cache was deleted during the build
		err = b.link(ctx, f, scratch)
	}
	if err != nil {
		return nil, err
	}
	if e != nil {
		_ = e.store(b.Output) // the cell works without the cache
	}
	return f, nil
}

func (b *builder) fileName() string {
	if b.IsTest {
		return testFile
	}
	return mainFile
}

// writeSource replaces the last program in the kernel's module.
func writeSource(name, text string) error {
	for _, old := range []string{mainFile, testFile} {
		os.Remove(filepath.Join(filepath.Dir(name), old))
	}
	return os.WriteFile(name, []byte(text), 0o600)
}

// otherSource matches the files that the go command would add to a package.
var otherSource = regexp.MustCompile(`\.(go|c|cc|cpp|cxx|m|h|hh|hpp|hxx|f|F|f90|s|S|sx|syso)$`)

// entryFor returns the program's entry in the cache, after it has restored the executable. It
// returns nil if the cache does not work, or if the result could depend on the program's directory.
func (b *builder) entryFor(p *cells.Program, f *file) *entry {
	isOtherSource := func(info os.FileInfo) bool {
		return otherSource.MatchString(info.Name()) && info.Name() != mainFile && info.Name() != testFile
	}
	isC := func(d *cells.Declaration) bool { return d.Kind == token.IMPORT }
	isInternal := func(i cells.Import) bool { return strings.Contains(i.Path+"/", "/internal/") }
	if len(b.Flags) > 0 || b.Env != nil || slices.ContainsFunc(infos(b.Dir), isOtherSource) ||
		slices.ContainsFunc(p.Declarations, isC) || slices.ContainsFunc(p.Imports, isInternal) ||
		b.isForOlderGo() {
		return nil
	}

	e, err := openEntry(b.Cache, cacheLimit, b.fileName(), f.text())
	if err != nil || e.restore(b.Output) != nil {
		return nil
	}
	return e
}

var goLine = regexp.MustCompile(`(?m)^go (\S+)`)

// isForOlderGo reports whether the user has lowered the language version of the kernel's module. It
// does not apply to a file outside that module.
func (b *builder) isForOlderGo() bool {
	goMod, _ := os.ReadFile(filepath.Join(b.Dir, "go.mod"))
	match := goLine.FindSubmatch(goMod)
	return match != nil && version.Compare("go"+string(match[1]), version.Lang(runtime.Version())) < 0
}

// missingPackage matches the go command's complaints about a package that go get could provide.
var missingPackage = regexp.MustCompile(
	`provid(?:es|ing)\s+package\s+([^\s;:]+)|(\S+)\s+from\s+implicitly\s+required\s+module`)

// link runs go build. It downloads modules only if the build lacks them: a go get before every
// build would need the network, and ignore the versions that the workspace pins.
func (b *builder) link(ctx context.Context, f *file, scratch string) error {
	args := []string{"build", "-o", b.Output}
	if b.IsTest {
		args = []string{"test", "-c", "-vet=off", "-o", b.Output}
	}
	args = append(args, b.Flags...)
	if f.built != f.path {
		args = append(args, f.built)
	}

	// The go command reports implicitly required modules one at a time.
	tried := map[string]bool{}
	for {
		_, err := b.run(ctx, "", []string{"GOTMPDIR=" + scratch}, b.Go, args...)
		failure, ok := errors.AsType[*buildError](err)
		if !ok {
			return err
		}
		failure.file = f

		var missing []string
		for _, match := range missingPackage.FindAllStringSubmatch(failure.output, -1) {
			if path := match[1] + match[2]; !tried[path] {
				tried[path] = true
				missing = append(missing, path)
			}
		}
		if missing == nil || !b.AutoGet {
			return failure
		}
		if _, err := b.run(ctx, "", nil, b.Go, append([]string{"get"}, missing...)...); err != nil {
			return errors.New(err.Error()) // it is not about a line of the file
		}
	}
}

// fixImports returns the imports that a program needs: those of its own that it uses, and those that
// goimports adds.
func (b *builder) fixImports(ctx context.Context, text string) ([]cells.Import, error) {
	fixed, err := b.run(ctx, text, nil, b.Goimports, "-srcdir", filepath.Join(b.Dir, mainFile))
	if err != nil {
		return nil, errors.New("adding the missing imports: " + err.Error())
	}
	file, err := parser.ParseFile(token.NewFileSet(), "", fixed, parser.ImportsOnly)
	if err != nil {
		return nil, err
	}

	imports := cells.Imports(file)
	return imports, b.checkLeftOut(imports)
}

// checkLeftOut refuses a package of the notebook's own module if that is not in the workspace. The
// go command would take a published version in place of the files on disk.
func (b *builder) checkLeftOut(imports []cells.Import) error {
	data, _ := os.ReadFile(filepath.Join(b.Dir, leftOutFile))
	module, reason, ok := strings.Cut(string(data), "\n")
	for _, i := range imports {
		if ok && strings.HasPrefix(i.Path+"/", module+"/") {
			return fmt.Errorf("%s is in the notebook's own module, but %s", i.Path, reason)
		}
	}
	return nil
}

// run runs a tool in the kernel's module, and returns its standard output. If the tool fails, the
// error is a *buildError.
func (b *builder) run(
	ctx context.Context, input string, env []string, tool string, args ...string,
) (string, error) {
	// The go command, the compiler and the linker are faster without garbage collection.
	env = slices.Concat(env, b.Env,
		[]string{"GOWORK=" + filepath.Join(b.Dir, workspaceFile), "GOGC=off", "GOMEMLIMIT=1GiB"})
	if b.isAhead {
		env = append(env, "GOPROXY=off", "GONOPROXY=none") // a private module bypasses the proxy
		tool, args = "nice", append([]string{"-n", "19", tool}, args...)
	}

	var stdout, stderr bytes.Buffer
	cmd := exec.Command(tool, args...)
	cmd.Dir = b.Dir
	cmd.Env = append(cmd.Environ(), env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &stdout, &stderr

	err := runInGroup(ctx, cmd)
	if _, hasFailed := errors.AsType[*exec.ExitError](err); hasFailed && ctx.Err() == nil {
		if output := strings.TrimSpace(stdout.String() + stderr.String()); output != "" {
			return "", &buildError{output: output}
		}
	}
	if err != nil {
		return "", fmt.Errorf("running %s: %w", tool, err)
	}
	return stdout.String(), nil
}
