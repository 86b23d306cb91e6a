package logdirs

import (
	"os"
	"path/filepath"
	"strings"
)

// resolveLink returns the path by which to open a link's target. A log finds its broker's lock and
// journal by a relative path, so a link inside a data directory must stay in the path, and a link
// from outside must not.
func resolveLink(link string) (string, error) {
	if ownerOf(link) != "" {
		return link, nil
	}
	return filepath.EvalSymlinks(link)
}

// keepLinksOfPWD makes dir absolute if $PWD goes through a broker's link, and dir is lexically
// inside that data directory. The link must stay in the path; see resolveLink.
func keepLinksOfPWD(dir string) string {
	owner := ownerOf(".")
	named, err := filepath.Abs(dir)
	staysInside := named == owner || ownerOf(named) == owner
	if owner == "" || err != nil || filepath.IsAbs(dir) || !staysInside {
		return dir
	}

	if wd, err := physicalPath("."); err != nil || ownerOf(wd) != "" {
		return dir
	}
	if _, err := os.Stat(named); err != nil {
		return dir
	}
	return named
}

func physicalPath(path string) (string, error) {
	path, err := absolutePath(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(path)
}

// absolutePath is like filepath.Abs, but allows for links in $PWD.
func absolutePath(path string) (string, error) {
	if filepath.IsAbs(path) {
		return filepath.Clean(path), nil
	}
	wd, err := os.Getwd()
	return filepath.Clean(resolveDotDot(wd + "/" + path)), err
}

// resolveDotDot resolves the links before the last ".." in path if they change where it leads.
// Package filepath would take "link/.." for the link's parent instead of its target's.
func resolveDotDot(path string) string {
	i := strings.LastIndex(path+"/", "/../")
	if i < 0 {
		return path
	}
	head := path[:i+len("/..")]

	actual, err := filepath.EvalSymlinks(head)
	lexical, _ := filepath.EvalSymlinks(filepath.Clean(head))
	if err != nil || actual == lexical {
		return path
	}
	return actual + path[len(head):]
}
