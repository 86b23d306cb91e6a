package sandbox

import (
	"errors"
	"fmt"
	"math"
	"os/exec"
	"regexp"
	"strconv"
	"syscall"
)

// copyLimits bounds the bytes that are copied. Each kind of entry has a limit of its own, so
// that the others cannot displace it. Past its limit, an entry is linked, or the test refuses.
type copyLimits struct {
	named    int64 // for the module and named entries; past it, the test does not start
	partial  int64 // for what a notebook with "test: copy" does not select
	possible int64
	others   int64 // for the directories of tools
}

var defaultLimits = copyLimits{
	named:    10 << 30,
	partial:  10 << 30,
	possible: largeCopy,
	others:   256 << 20,
}

const (
	// minSize is the least that a file counts for, so that the limits bound their number too.
	minSize = 16 << 10
	// largeCopy is the size from which a copy is worth a note, and a look at the free space.
	largeCopy = 1 << 30
)

var errTooLarge = errors.New("the files that the cells may use are too large to copy")

const waysOut = `add one of these lines to a cell, save it, and regenerate the test:
  to copy what the cells change or walk, and link what is too large: // test: copy PATH
  to let the cells use and change the originals:                     // test: in place`

// available matches the last numbers in the output of df -P.
var available = regexp.MustCompile(`\s[1-9]\d*\s+\d+\s+(\d+)\s+\d+%\s`)

// freeSpace returns the bytes that dir has room for, or math.MaxInt64 if that is unknown.
// It asks df, since syscall.Statfs does not compile on every system.
func freeSpace(dir string) int64 {
	out, _ := exec.Command("df", "-Pk", dir).Output()
	match := available.FindSubmatch(out)
	if match == nil {
		return math.MaxInt64
	}

	kib, _ := strconv.ParseInt(string(match[1]), 10, 64) // too many digits give the maximum
	return min(kib, math.MaxInt64>>10) << 10
}

func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) ||
		errors.Is(err, syscall.EFBIG)
}

func formatSize(n int64) string {
	if n < 1<<30 {
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	}
	return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
}
