//go:build !linux

package terminal

import (
	"fmt"
	"os/exec"
	"strings"
)

func processes() (list []process) {
	table, _ := exec.Command("ps", "-Aww", "-o", "pid=", "-o", "ppid=", "-o", "args=").Output()
	for line := range strings.Lines(string(table)) {
		p := process{commandLine: line}
		if _, err := fmt.Sscan(line, &p.id, &p.parent); err == nil {
			list = append(list, p)
		}
	}
	return list
}

func waitsForInput(int) bool { return false }
