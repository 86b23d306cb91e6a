// Package release holds Logbook's version numbers.
package release

import (
	"fmt"
	"runtime/debug"
)

// Version is the product version. Between releases it is the next version with the suffix "-dev". Data and programs
// from every release since 1.0.0 remain supported.
const Version = "1.4.0-dev"

// Layout is the version of the data directory layout that this release writes. docs/upgrade.md lists the versions.
const Layout = 2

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
		return fmt.Sprintf("%s (commit %s%s, data layout %d, %s)", Version, commit, changed, Layout, info.GoVersion)
	}
	return fmt.Sprintf("%s (commit %s, data layout %d)", Version, commit, Layout)
}
