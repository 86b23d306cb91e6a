//go:build linux

package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// readStatus returns the fields of /proc/PID/status, or none if the process has exited.
func readStatus(pid int) map[string]string {
	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	fields := map[string]string{}
	for line := range strings.Lines(string(data)) {
		name, value, _ := strings.Cut(line, ":")
		fields[name] = strings.TrimSpace(value)
	}
	return fields
}

// isStopped reports whether a process is stopped, or has yet to act on a SIGSTOP.
func isStopped(pid int) bool {
	status := readStatus(pid)
	pending, _ := strconv.ParseUint(status["ShdPnd"], 16, 64)
	return strings.HasPrefix(status["State"], "T") || pending&(1<<(syscall.SIGSTOP-1)) != 0
}

// children returns the IDs of a process's children.
func children(parent int) (pids []int) {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err == nil && readStatus(pid)["PPid"] == strconv.Itoa(parent) {
			pids = append(pids, pid)
		}
	}
	return pids
}
