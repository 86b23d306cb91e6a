// Package release holds Logbook's version numbers.
package release

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"
)

// Version is the product version. Between releases it is the next version with the suffix "-dev".
const Version = "1.8.0-dev"

// Layout is the version of the data directory layout that this release writes. docs/upgrade.md lists the versions.
const Layout = 2

// Current returns the version of the tag that this program's Logbook was built from, or else Version.
func Current() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return versionOf(info)
	}
	return Version
}

// tag matches the module version of a release or prerelease, but not a pseudo-version.
var tag = regexp.MustCompile(`^v[1-9]\d*\.\d+\.\d+(-[\w.]+)?$`)

func versionOf(info *debug.BuildInfo) string {
	for _, module := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if module.Path != modulePath() {
			continue
		}
		if module.Replace != nil {
			module = module.Replace
		}
		if tag.MatchString(module.Version) {
			return module.Version[1:]
		}
	}
	return Version
}

// modulePath derives the module's path from a package's, which "make module" keeps up to date.
func modulePath() string { return strings.TrimSuffix("logbook/engine", "/engine") }

// String returns the product version with the data layout version and, if known, the commit that it was built from.
func String() string {
	commit := "unknown"
	info, _ := debug.ReadBuildInfo()
	if info != nil {
		changed := ""
		for _, s := range info.Settings {
			switch {
			case s.Key == "vcs.revision" && len(s.Value) >= 12:
				commit = s.Value[:12]
			case s.Key == "vcs.modified" && s.Value == "true":
				changed = " with changes"
			}
		}
		return fmt.Sprintf("%s (commit %s%s, data layout %d, %s)", versionOf(info), commit, changed, Layout, info.GoVersion)
	}
	return fmt.Sprintf("%s (commit %s, data layout %d)", Version, commit, Layout)
}
