package nbtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"

	"golang.org/x/mod/modfile"
	gomodule "golang.org/x/mod/module"
)

// A module is the Go module that a notebook is in.
type module struct {
	environment
	ctx     context.Context
	root    string
	goroot  string
	file    *modfile.File
	goflags string // the user's own
	scratch string

	accepted    acceptedCode
	sources     map[string]packageSource // by import path
	pathReaders map[string]bool          // the results of readsPath
}

// minimumGo is the release of Go that the runner is written for.
const minimumGo = "1.27"

// openModule finds the notebook's module. Its go commands use a copy of go.mod, to which they may add
// what the cells import, as they do in the kernel.
func openModule(ctx context.Context, n *notebook) (m *module, err error) {
	m = &module{ctx: ctx, sources: map[string]packageSource{}, pathReaders: map[string]bool{}}
	m.dir = n.dir
	if m.scratch, err = os.MkdirTemp("", "notebook-"); err != nil {
		return nil, err
	}
	if err := m.read(n); err != nil {
		m.close()
		return nil, err
	}
	return m, nil
}

func (m *module) close() { os.RemoveAll(m.scratch) }

func (m *module) read(n *notebook) error {
	var env struct{ GOMOD, GOWORK, GOFLAGS, GOROOT string }
	out, err := m.run(nil, "env", "-json", "GOMOD", "GOWORK", "GOFLAGS", "GOROOT")
	if err != nil {
		return err
	}
	if err := json.Unmarshal(out, &env); err != nil {
		return err
	}
	if env.GOMOD == "" || env.GOMOD == os.DevNull {
		return fmt.Errorf("%s is not in a Go module, since there is no go.mod in or above %s; at the root of your repository, run: go mod init example.org/notebooks",
			n.path, n.dir)
	}
	m.root, m.goflags = filepath.Dir(env.GOMOD), env.GOFLAGS
	m.goroot = env.GOROOT
	data, err := os.ReadFile(env.GOMOD)
	if err != nil {
		return err
	}
	if m.file, err = modfile.Parse(env.GOMOD, data, nil); err != nil {
		return err
	}
	if m.file.Go == nil || version.Compare("go"+m.file.Go.Version, "go"+minimumGo) < 0 {
		return fmt.Errorf("%s is for a Go older than %s, which the test needs; run: go mod edit -go=%[2]s", env.GOMOD, minimumGo)
	}
	root, rootErr := filepath.EvalSymlinks(m.root)
	dir, err := filepath.EvalSymlinks(n.dir)
	if err = errors.Join(rootErr, err); err != nil {
		return err
	}
	if below, err := filepath.Rel(root, dir); err == nil && filepath.IsLocal(below) {
		importPath := path.Join("module", filepath.ToSlash(below))
		if err := gomodule.CheckImportPath(importPath); err != nil {
			return fmt.Errorf("%s is in %q, which Go does not accept in the path of a package; "+
				"rename that directory, using only ASCII letters, digits, - and _", n.path, below)
		}
	}
	if _, err := os.Stat(filepath.Join(m.root, "vendor")); err == nil || (env.GOWORK != "" && env.GOWORK != "off") {
		return nil // the go command adds no requirements here
	}
	// Goimports sees only the modules that are required, and go mod tidy drops Logbook until a file imports it.
	if m.replacesLogbook() && !m.requiresLogbook() {
		data = fmt.Appendf(data, "\nrequire %s v0.0.0\n", ModulePath())
	}
	sums, err := os.ReadFile(filepath.Join(m.root, "go.sum"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, err := m.write(map[string][]byte{"copy.mod": data, "copy.sum": sums}); err != nil {
		return err
	}
	modFile := filepath.Join(m.scratch, "copy.mod")
	m.variables = []string{fmt.Sprintf(`GOFLAGS=%s -mod=mod "-modfile=%s"`, env.GOFLAGS, modFile)}
	return nil
}

// copyRequirements returns the flags that give one go command a go.mod of its own in dir, so that
// what it adds there affects no other.
func (m *module) copyRequirements(dir string) (flags []string, err error) {
	for _, name := range []string{"copy.mod", "copy.sum"} {
		data, err := os.ReadFile(filepath.Join(m.scratch, name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil // the go command adds no requirements to this module
		}
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o600)); err != nil {
			return nil, err
		}
	}
	return []string{"-modfile=" + filepath.Join(dir, "copy.mod")}, nil
}

// write writes scratch files and returns their paths.
func (m *module) write(files map[string][]byte) (paths []string, err error) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		paths = append(paths, filepath.Join(m.scratch, name))
		err = errors.Join(err, os.WriteFile(filepath.Join(m.scratch, name), files[name], 0o600))
	}
	return paths, err
}

// hasLogbook reports whether go.mod says where Logbook comes from.
func (m *module) hasLogbook() bool {
	isLogbook := m.file.Module != nil && m.file.Module.Mod.Path == ModulePath()
	return isLogbook || m.replacesLogbook() || (m.requiresLogbook() && isPublished())
}

// isPublished reports whether Logbook's module was renamed to a path that go get can resolve.
func isPublished() bool { return gomodule.CheckPath(ModulePath()) == nil }

func (m *module) requiresLogbook() bool {
	return slices.ContainsFunc(m.file.Require, func(r *modfile.Require) bool { return r.Mod.Path == ModulePath() })
}

// isOwn reports whether a package is in this module, or in one that it replaces.
func (m *module) isOwn(i cells.Import) bool {
	within := func(module string) bool { return strings.HasPrefix(i.Path+"/", module+"/") }
	return (m.file.Module != nil && within(m.file.Module.Mod.Path)) ||
		slices.ContainsFunc(m.file.Replace, func(r *modfile.Replace) bool { return within(r.Old.Path) })
}

func (m *module) replacesLogbook() bool {
	return slices.ContainsFunc(m.file.Replace, func(r *modfile.Replace) bool { return r.Old.Path == ModulePath() })
}
