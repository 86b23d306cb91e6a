package testcache

import (
	"bytes"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// An Input is a part of the checkout that can affect the result of a test.
type Input struct {
	Name      string // a slash-separated path from the root, or a package as "go list" takes it
	IsPackage bool
}

// sourcesFormat makes "go list" print the source files of each package in the checkout.
const sourcesFormat = `{{if and .Module .Module.Main}}
{{range .GoFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .IgnoredGoFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .EmbedFiles}}{{$.Dir}}/{{.}}
{{end}}{{end}}`

// Files returns the sorted paths of the inputs' files in the checkout at root. They include
// directories, whose modification times show that a file was added, and files that are missing.
//
// The sources of a package leave out the manual, which the command embeds only to print it.
func Files(root string, inputs ...Input) ([]string, error) {
	var files, packages []string
	for _, in := range inputs {
		if in.IsPackage {
			packages = append(packages, in.Name)
		} else {
			files = append(files, walk(filepath.Join(root, filepath.FromSlash(in.Name)))...)
		}
	}

	if len(packages) > 0 {
		sources, err := listSources(root, packages)
		if err != nil {
			return nil, err
		}
		files = append(files, sources...)
	}

	slices.Sort(files)
	return slices.Compact(files), nil
}

// walk returns top and all that is below it, except what Python and editors leave there.
func walk(top string) (files []string) {
	_ = filepath.WalkDir(top, func(name string, d fs.DirEntry, err error) error {
		if err == nil && name != top && d.IsDir() && (d.Name()[0] == '.' || d.Name() == "__pycache__") {
			return fs.SkipDir
		}
		files = append(files, name)
		return nil
	})
	return files
}

func listSources(root string, packages []string) ([]string, error) {
	var stderr bytes.Buffer
	// Setting cmd.Dir would make the root an input, and with it the name of every file there.
	args := append([]string{"-C", root, "list", "-e", "-deps", "-f", sourcesFormat}, packages...)
	cmd := exec.Command("go", args...) //nolint:noctx // a declaration has no context
	cmd.Env, cmd.Stderr = append(slices.Clip(startEnv), "PWD="+root), &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list %s: %w\n%s", strings.Join(packages, " "), err, &stderr)
	}

	files := []string{filepath.Join(root, "go.mod"), filepath.Join(root, "go.sum")}
	for name := range strings.SplitSeq(string(out), "\n") {
		switch dir := filepath.Dir(name); {
		case name == "" || strings.HasSuffix(name, "_test.go"):
		case dir != filepath.Join(root, "docs"):
			files = append(files, filepath.Clean(name), dir)
		case filepath.Ext(name) == ".go":
			files = append(files, filepath.Clean(name))
		}
	}
	return files, nil
}
