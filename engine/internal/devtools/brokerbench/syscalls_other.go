//go:build !linux

package main

import (
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// flushPageCache is implemented only on Linux.
func flushPageCache() {}

// freeSpace is implemented only on Linux.
func freeSpace(string) int64 { return 0 }

func sleepUntil(t time.Time) { time.Sleep(time.Until(t)) }

// cpuTime returns the user and system CPU time of a process. ps prints it as minutes:seconds.
func cpuTime(pid int) (time.Duration, error) {
	out, err := exec.Command("ps", "-o", "time=", "-p", strconv.Itoa(pid)).Output()
	if err != nil {
		return 0, err
	}
	return time.ParseDuration(strings.Replace(strings.TrimSpace(string(out)), ":", "m", 1) + "s")
}

func newRemoteDialer() (dialFunc, error) {
	return nil, errors.New("-remote needs network namespaces, which only Linux has")
}
