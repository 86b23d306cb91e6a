package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// notPath matches unexpanded shell variables and URLs.
var notPath = regexp.MustCompile(`^(\$\{?[A-Za-z_]|%[A-Za-z_]+%|[A-Za-z][A-Za-z0-9+.]+://)`)

// expandHome replaces a leading ~ with the home directory, which shells do not do in cases such as --data=~/log. It
// rejects a URL or an unexpanded $VARIABLE, unless a file of that name exists.
func expandHome(path string) (string, error) {
	if notPath.MatchString(path) {
		if _, err := os.Stat(path); err != nil {
			return "", fmt.Errorf("%q is not a path: it looks like a URL or an unexpanded shell variable; write ./%s if it really is a file name", path, path)
		}
	}
	if path != "~" && !strings.HasPrefix(filepath.ToSlash(path), "~/") {
		return path, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("cannot expand ~ in %q: %w", path, err)
	}
	out := filepath.Join(home, path[1:])
	if _, err := os.Stat(path); err == nil { // ambiguous: the working directory has an entry literally named "~"
		return "", fmt.Errorf("%q is ambiguous because a directory named ~ exists here; write %s or ./%s", path, out, path)
	}
	return out, nil
}
