package nbtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/runner"
)

// run runs the go command.
func (m *module) run(env []string, args ...string) ([]byte, error) {
	cmd := m.command(m.ctx, "go", args...)
	cmd.Env = append(cmd.Env, env...)
	cmd.Env = append(cmd.Env, "GOTMPDIR="+m.scratch) // a go command that is killed leaves its files
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return nil, errors.New("the go command is not in PATH; install Go: https://go.dev/dl")
	case m.ctx.Err() != nil:
		return nil, m.ctx.Err()
	case err != nil:
		return nil, fmt.Errorf("go %s: %w\n%s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}

type listedPackage struct {
	ImportPath, Dir string
	Error           *struct{ Err string }
}

// listErrors returns the packages that cannot be loaded or built, among those that args name and their dependencies.
func (m *module) listErrors(env []string, args ...string) (failed []listedPackage, err error) {
	out, err := m.run(env, append([]string{"list", "-e", "-deps", "-buildvcs=false", "-json=ImportPath,Dir,Error"}, args...)...)
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var p listedPackage
		err = d.Decode(&p)
		if p.Error != nil {
			failed = append(failed, p)
		}
	}
	return failed, err
}

var cellPosition = regexp.MustCompile(`(?m)^.*#cell(\d+):(\d+)(:\d+)?: `)

// compile compiles a program without linking it, and returns the first error. It is unresolved if a package is missing
// that another module could provide.
func (m *module) compile(code string, goflags []string) (message string, unresolved bool, err error) {
	args := []string{"-export"}
	if tags := runner.Tags(goflags); tags != "" {
		args = append(args, "-tags="+tags)
	}
	key := fmt.Sprintln("compile", args) + code
	if m.accepted[key] {
		return "", false, nil
	}

	paths, err := m.write(map[string][]byte{"main.go": []byte("package main\n\n" + code)})
	if err != nil {
		return "", false, err
	}
	failed, err := m.listErrors(nil, append(args, paths...)...)
	if len(failed) == 0 {
		m.accepted[key] = err == nil
		return "", false, err
	}
	p := failed[0]
	lines := slices.DeleteFunc(strings.Split(p.Error.Err, "\n"), func(line string) bool { return strings.HasPrefix(line, "# ") })
	return cellPosition.ReplaceAllString(lines[0], "cell $1, line $2: "), p.Dir == "" && !isStandard(cells.Import{Path: p.ImportPath}), err
}

// vet checks the files of a test as go test does, and returns the cells that it complains about.
func (m *module) vet(files map[string][]byte) (cells []int, err error) {
	paths, err := m.write(files)
	if err != nil {
		return nil, err
	}
	checks := "vet -atomic -bool -buildtags -directive -errorsas -ifaceassert -nilfunc -printf -slog -stringintconv -tests"
	if _, err = m.run(nil, append(strings.Fields(checks), paths...)...); err == nil {
		return nil, nil
	}
	for _, match := range cellPosition.FindAllStringSubmatch(err.Error(), -1) {
		number, _ := strconv.Atoi(match[1])
		cells = append(cells, number)
	}
	return cells, err
}
