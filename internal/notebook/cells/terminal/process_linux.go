package terminal

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// processes reads /proc, since a small container has no ps.
func processes() (list []process) {
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		stat, _ := os.ReadFile(dir + "/stat") // a process that has ended is left out below
		args, _ := os.ReadFile(dir + "/cmdline")
		p := process{commandLine: strings.ReplaceAll(string(args), "\x00", " ")}

		var state string
		afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
		_, err := fmt.Sscan(filepath.Base(dir)+string(afterName), &p.id, &state, &p.parent)
		if err == nil {
			list = append(list, p)
		}
	}
	return list
}

// waitsForInput reports whether a thread of the process is blocked in a read of standard input.
func waitsForInput(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/syscall", pid))
	for _, thread := range threads {
		call, _ := os.ReadFile(thread)
		if strings.HasPrefix(string(call), fmt.Sprint(syscall.SYS_READ, " 0x0 ")) {
			return true
		}
	}
	return false
}
