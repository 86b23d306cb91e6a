package lab

import (
	"errors"
	"testing"
)

func TestSampleRecords(t *testing.T) {
	flights := Departures(1, 3)
	if len(flights) != 2 || string(flights[0].Key) != "HNL" || flights[0].Timestamp.IsZero() {
		t.Errorf("departures 1 and 2 are %v", flights)
	}
	if got := Texts(Values("a", "b")); len(got) != 2 || got[0] != "a" || got[1] != "b" {
		t.Errorf("texts are %q", got)
	}
}

func TestMustAndCheckPanic(t *testing.T) {
	if Must(5, nil) != 5 {
		t.Error("Must changes the value")
	}
	cause := errors.New("cause")
	for name, call := range map[string]func(){"Must": func() { Must(5, cause) }, "Check": func() { Check(cause) }} {
		func() {
			defer func() {
				if recover() != any(cause) {
					t.Errorf("%s does not panic with its error", name)
				}
			}()
			call()
		}()
	}
	Check(nil)
}
