package testcache

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// clockSlack allows for file systems whose modification times lag behind the clock.
const clockSlack = 2 * time.Second

// A Stamp remembers that a check has passed, for a check that the go command does not run.
type Stamp struct {
	File string // where it is kept
	Key  string // what the result depends on, apart from files
}

// IsCurrent reports whether the check has passed with this key, and none of its files has changed.
func (s Stamp) IsCurrent() bool {
	data, err := os.ReadFile(s.File)
	if err != nil {
		return false
	}

	lines := strings.Split(string(data), "\n")
	digest, _ := s.digest(lines[1:])
	return digest == lines[0]
}

// Save records that a check which began at the given time has passed with these files. It records
// nothing if one of them has changed since then, because the check may have read the old version.
func (s Stamp) Save(files []string, began time.Time) error {
	digest, modified := s.digest(files)
	if modified.After(began.Add(-clockSlack)) {
		return nil
	}

	if err := os.MkdirAll(filepath.Dir(s.File), 0o755); err != nil {
		return err
	}
	return os.WriteFile(s.File, []byte(strings.Join(append([]string{digest}, files...), "\n")), 0o644)
}

// digest returns a hash of the key and the files' attributes, and their latest modification time.
func (s Stamp) digest(files []string) (digest string, modified time.Time) {
	hash := sha256.New()
	fmt.Fprintln(hash, s.File, s.Key) // a copy of the checkout must not vouch for the original's files
	for _, name := range files {
		info, err := os.Stat(name)
		if err != nil {
			fmt.Fprintln(hash, err)
			continue
		}

		fmt.Fprintln(hash, name, info.Size(), info.Mode(), info.ModTime().UnixNano())
		if info.ModTime().After(modified) {
			modified = info.ModTime()
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil)), modified
}
