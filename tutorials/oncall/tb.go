package oncall

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"logbook/internal/faketb"
)

// RunTest runs a test function outside "go test", and prints "ok" or its first failure. Unlike a %test cell that fails,
// it does not stop the notebook.
func RunTest(test func(t testing.TB)) { fmt.Println(runTest(test)) }

func runTest(test func(t testing.TB)) (result string) {
	defer func() {
		if v := recover(); v != nil {
			result = fmt.Sprint("FAIL: panic: ", v)
		}
	}()
	err := faketb.Run("cell", test)
	if err == nil {
		return "ok"
	}
	if errors.Is(err, faketb.ErrSkipped) {
		return err.Error()
	}
	text, fault := splitReport(err.Error())
	for _, label := range []string{"\tError: ", "\tMessages: "} { // leave out testify's stack trace, and prefer the test's own message
		if _, rest, found := strings.Cut(text, label); found {
			text = rest
		}
	}
	text, _, _ = strings.Cut(text, "\tTest: ")
	return "FAIL: " + strings.Join(strings.Fields(text), " ") + fault
}
