// Package licences collects the notices that must accompany a compiled program.
package licences

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// fileName matches the names of licence and notice files.
var fileName = regexp.MustCompile(`(?i)^(licen[cs]e|copying|copyright|notice|patents)([-._].*)?$`)

// Collect returns the licences of Go and of the third-party modules that program links when it is
// built in the environment env. It fails if one of them has no licence file.
func Collect(ctx context.Context, env []string, program string) (string, error) {
	files, err := findForModules(ctx, env, program)
	if err != nil {
		return "", err
	}
	files["Go"], err = findForGo(ctx, env)
	if err != nil {
		return "", err
	}

	var out strings.Builder
	for _, module := range slices.Sorted(maps.Keys(files)) {
		if len(files[module]) == 0 {
			return "", fmt.Errorf("%s has no licence file", module)
		}
		for _, file := range files[module] {
			text, err := os.ReadFile(file)
			if err != nil {
				return "", err
			}
			out.WriteString(Section(module+": "+filepath.Base(file), text))
		}
	}
	return out.String(), nil
}

// Section formats one licence as Collect does.
func Section(title string, text []byte) string {
	return fmt.Sprintf("\n%s\n%s\n\n%s\n", strings.Repeat("=", 80), title, bytes.TrimSpace(text))
}

// findForModules returns the licence files of program's dependencies, by module.
func findForModules(ctx context.Context, env []string, program string) (map[string][]string, error) {
	const format = "{{with .Module}}{{if not .Main}}" +
		"{{.Path}} {{.Version}}\t{{.Dir}}\t{{$.Dir}}{{end}}{{end}}"
	listed, err := runGo(ctx, env, "list", "-buildvcs=false", "-deps", "-f", format, program)
	if err != nil {
		return nil, err
	}

	found := map[string][]string{}
	for line := range strings.SplitSeq(listed, "\n") {
		fields := strings.Split(line, "\t")
		if len(fields) != 3 {
			continue
		}
		files, err := find(fields[1], fields[2])
		if err != nil {
			return nil, err
		}

		module := fields[0]
		files = append(files, found[module]...)
		slices.Sort(files)
		found[module] = slices.Compact(files)
	}
	return found, nil
}

func findForGo(ctx context.Context, env []string) ([]string, error) {
	root, err := runGo(ctx, env, "env", "GOROOT")
	if err != nil {
		return nil, err
	}

	// Some Go installations have no LICENSE file. The golang.org/x modules have the same licence.
	if _, missing := os.Stat(filepath.Join(root, "LICENSE")); missing != nil {
		root, err = runGo(ctx, env, "list", "-f", "{{.Module.Dir}}", "golang.org/x/sys/cpu")
		if err != nil {
			return nil, err
		}
	}
	return find(root, root)
}

// find returns the licence files in dir and its parent directories, up to root.
func find(root, dir string) ([]string, error) {
	var files []string
	for {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !e.IsDir() && fileName.MatchString(e.Name()) && filepath.Ext(e.Name()) != ".go" {
				files = append(files, filepath.Join(dir, e.Name()))
			}
		}

		// The go command reports no root for a vendored module.
		if len(dir) <= len(root) || (root == "" && filepath.Base(dir) == "vendor") {
			return files, nil
		}
		dir = filepath.Dir(dir)
	}
}

func runGo(ctx context.Context, env []string, args ...string) (string, error) {
	var problem strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Env = env
	cmd.Stderr = &problem

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("the command '%s' failed: %w\n%s", cmd, err, &problem)
	}
	return strings.TrimSpace(string(out)), nil
}
