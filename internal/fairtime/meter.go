package fairtime

import (
	"fmt"
	"io/fs"
	"runtime/metrics"
	"strings"
	"time"
)

// A meter measures how the operating system's scheduler treats this process and its descendants.
type meter struct {
	proc       fs.FS
	cpu        time.Duration     // of this process alone
	threads    map[string]thread // by ID
	wasRunning bool              // whether a goroutine besides the meter's was running
}

type usage struct{ ran, waited time.Duration }

type thread struct {
	usage
	isRunnable bool
}

// read returns how long all threads together have run and waited for a core since the last call.
func (m *meter) read() (u usage) {
	old := *m
	m.cpu, m.threads = CPUTime(), map[string]thread{}
	m.addThreads("self")
	for id, t := range m.threads {
		u.ran += t.ran - old.threads[id].ran
		u.waited += t.waited - old.threads[id].waited
		if t.isRunnable && t == old.threads[id] { // Linux reports a wait only when it is over
			u.waited += step
		}
	}

	if len(old.threads) == 0 { // the first call, or a system other than Linux
		running := []metrics.Sample{{Name: "/sched/goroutines/running:goroutines"}}
		metrics.Read(running)
		m.wasRunning = running[0].Value.Uint64() > 1
		u = usage{}
		if old.wasRunning && m.wasRunning && m.cpu > 0 { // so only the time on a core counts
			u.waited = time.Hour
		}
	}
	return usage{max(u.ran, m.cpu-old.cpu), u.waited}
}

// addThreads adds the threads of a process and its descendants, except those that end meanwhile.
func (m *meter) addThreads(pid string) {
	entries, _ := fs.ReadDir(m.proc, pid+"/task")
	for _, e := range entries {
		read := func(name string) string {
			data, _ := fs.ReadFile(m.proc, pid+"/task/"+e.Name()+"/"+name)
			return string(data)
		}

		t := thread{isRunnable: strings.Contains(read("stat"), ") R ")}
		if _, err := fmt.Sscan(read("schedstat"), &t.ran, &t.waited); err == nil {
			m.threads[e.Name()] = t
		}
		for child := range strings.FieldsSeq(read("children")) {
			m.addThreads(child)
		}
	}
}
