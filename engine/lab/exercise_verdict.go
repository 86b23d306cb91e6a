package lab

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"runtime"

	"github.com/janpfeifer/gonb/gonbui"
	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/internal/screenful"
)

const (
	verdictPassed     = "PASSED"
	verdictFailing    = "FAILING"
	verdictNotStarted = "NOT STARTED"
)

// A verdictReporter gives the verdict of one call of Exercise to the tools that need it, in ways
// that no print can imitate. Packages internal/notebook/nbtest/runner and expect read it.
type verdictReporter struct {
	call    string
	callers []string
}

func newVerdictReporter() *verdictReporter {
	r := &verdictReporter{call: rand.Text()}
	for depth := 2; ; depth++ {
		_, file, line, ok := runtime.Caller(depth)
		if !ok {
			return r
		}
		r.callers = append(r.callers, fmt.Sprintf("%s:%d", file, line))
	}
}

// announce prints the verdict and records it.
func (r *verdictReporter) announce(verdict, reason string) {
	line := verdict
	if verdict != verdictPassed {
		line += ": " + reason
	}
	_ = screenful.Print(line + "\n")
	r.record(verdict, reason)
}

// record saves the verdict in a notebook as an invisible output, and in a notebook's test in the
// file that the test names. It replaces the call's earlier verdict.
func (r *verdictReporter) record(verdict, reason string) {
	if gonbui.IsNotebook {
		gonbui.SendData(&protocol.DisplayData{
			Data:     map[protocol.MIMEType]any{protocol.MIMETextHTML: ""},
			Metadata: map[string]any{"logbook_verdict": verdict},
		})
		gonbui.Sync() // flush now, because the cell's process may be about to exit
	}

	name := os.Getenv("LOGBOOK_TEST_VERDICTS")
	if name == "" {
		return
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must(err)
	must(json.NewEncoder(file).Encode(map[string]any{
		"Call": r.call, "Verdict": verdict, "Reason": reason, "Callers": r.callers,
	}))
	must(file.Close())
}
