// Package commitguard keeps a notebook's test from changing the offsets of a group that outlives
// it. The test discards the files in which its cells save records, so the group's next reader would
// skip those records.
//
// The test names its scratch directory in an environment variable. Without that variable, this
// package allows everything and touches no file. Package internal/notebook/nbtest/runner is the other side.
package commitguard

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/failure"
)

const (
	// scratchEnv names the directory that holds the test's copy of the files, and these entries.
	scratchEnv = "LOGBOOK_TEST_SCRATCH"

	startedFile  = "started"  // last modified when the test began
	brokersDir   = "brokers"  // has a file for each address of a broker that the test started
	refusalsFile = "refusals" // fails the cell, even if it ignores the error

	// ephemeralEnv is set if the notebook starts brokers with another library, which does not claim
	// its ports, but leaves their choice to the operating system.
	ephemeralEnv       = "LOGBOOK_TEST_EPHEMERAL_BROKERS"
	firstEphemeralPort = 32768
)

// FS is a part of vfs.FS, whose package the network clients must not link.
type FS interface {
	ReadDir(dir string) ([]string, error)
}

// A Guard decides whether the offsets in one log may change. The zero Guard allows it.
type Guard struct {
	scratch, log string
}

// ForDirectory returns the guard of the offsets in a directory. A nil fsys means vfs.OS.
func ForDirectory(fsys FS, dir string) Guard {
	scratch := os.Getenv(scratchEnv)
	if scratch == "" || !isOnDisk(fsys, dir) || ownsDirectory(scratch, dir) {
		return Guard{}
	}
	return Guard{scratch, dir}
}

// ForBrokers returns the guard of the offsets in the cluster that has some addresses.
func ForBrokers(addresses []string) Guard {
	scratch := os.Getenv(scratchEnv)
	isOwn := func(address string) bool { return ownsBroker(scratch, address) }
	if scratch == "" || slices.ContainsFunc(addresses, isOwn) {
		return Guard{}
	}
	return Guard{scratch, strings.Join(addresses, ",")}
}

// Check returns an error if offsets must not be committed, reset or deleted.
func (g Guard) Check() error {
	if g.scratch == "" {
		return nil
	}

	message := fmt.Sprintf("a notebook's test must not change a group's offsets in %s, "+
		"which outlives it, because it discards the files that the cell writes; "+
		`add one of these lines: "// test: skip" or "// test: in place"`, g.log)
	err := os.WriteFile(filepath.Join(g.scratch, refusalsFile), []byte(message), 0o600)
	return &failure.Error{Code: failure.BadRequest, Message: message, Err: err}
}

// Claim allows commits to a broker that is starting at some addresses, if its data directory is the
// test's own.
func Claim(fsys FS, dir string, addresses ...string) {
	scratch := os.Getenv(scratchEnv)
	if scratch == "" {
		return
	}

	// If a claim cannot be written, the commit is refused, which reports it.
	isOwn := ForDirectory(fsys, dir) == Guard{}
	for _, address := range addresses {
		if isOwn {
			_ = os.WriteFile(claimFile(scratch, address), nil, 0o600)
		} else {
			_ = os.Remove(claimFile(scratch, address)) // an earlier broker's
		}
	}
}

func ownsBroker(scratch, address string) bool {
	host, port := splitAddress(address)
	if os.Getenv(ephemeralEnv) != "" && host == "localhost" && port >= firstEphemeralPort {
		return true
	}
	_, err := os.Stat(claimFile(scratch, address))
	return err == nil
}

func claimFile(scratch, address string) string {
	host, port := splitAddress(address)
	return filepath.Join(scratch, brokersDir, fmt.Sprint(url.PathEscape(host), "-", port))
}

// splitAddress returns "localhost" for each of this machine's usual names.
func splitAddress(address string) (host string, port int) {
	host, digits, _ := net.SplitHostPort(address)
	port, _ = strconv.Atoi(digits)
	host = strings.ToLower(host)

	self, _ := os.Hostname()
	local := []string{"", "127.0.0.1", "::1", "0.0.0.0", "::", strings.ToLower(self)}
	if slices.Contains(local, host) {
		return "localhost", port
	}
	return host, port
}

// isOnDisk reports whether a directory of fsys is the operating system's, perhaps behind a wrapper.
func isOnDisk(fsys FS, dir string) bool {
	if fsys == nil {
		return true
	}

	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return isOnDisk(fsys, filepath.Dir(dir))
	}
	if err != nil {
		return false
	}
	names, err := fsys.ReadDir(dir)
	isListed := func(e os.DirEntry) bool { return slices.Contains(names, e.Name()) }
	return err == nil && (len(entries) == 0 || slices.ContainsFunc(entries, isListed))
}

// ownsDirectory reports whether dir is in the scratch directory, or the test has made it, as with
// t.TempDir. A directory that does not exist yet is judged by its parent.
func ownsDirectory(scratch, dir string) bool {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return false
	}

	// The copy has symbolic links to the originals that it leaves out.
	resolved, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return ownsDirectory(scratch, filepath.Dir(dir))
	}
	if err != nil {
		return false
	}
	if below, err := filepath.Rel(scratch, resolved); err == nil && filepath.IsLocal(below) {
		return true
	}

	started, err := os.Stat(filepath.Join(scratch, startedFile))
	return err == nil && !hasFileBefore(resolved, started.ModTime())
}

// hasFileBefore reports whether anything in dir is unreadable, or was last modified before a time.
func hasFileBefore(dir string, limit time.Time) (found bool) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a running log has deleted it
		}
		if found = err != nil || info.ModTime().Before(limit); found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}
