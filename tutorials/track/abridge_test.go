package track

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAbridge(t *testing.T) {
	r := strings.Repeat
	for output, want := range map[string]string{
		"":                           "",
		r("at\n", 50):                r("at\n", 50),
		r("at\n", 999) + "timed out": r("at\n", 25) + "[950 lines omitted]\n" + r("at\n", 24) + "timed out",
		r(".", 9991) + "timed out":   r(".", 1000) + " [8000 bytes omitted] " + r(".", 991) + "timed out",
	} {
		assert.Equal(t, want, abridge(output))
	}
}

func TestJudgesMessageSurvivesAFlood(t *testing.T) {
	const hang = "timed out after 10s at frames.go:50: look for an infinite loop or a deadlock"
	const skip = "not tried: an earlier check did not finish"
	for _, printed := range []string{"at 0\n", "at 0 "} {
		flood := strings.Repeat(printed, 5000)
		message := checkMessage(Failing, flood+hang+"\n"+flood)
		assert.Regexp(t, "(?s)^at 0.* omitted.*"+hang+"$", message)
		assert.Less(t, len(message), 3000)
		assert.Equal(t, skip, checkMessage(NotBegun, flood+skip+"\n"+flood))
	}
}

func TestFailureAfterMuchOutputNamesThePrints(t *testing.T) {
	const failure, advice = "no response: i/o timeout", "remove debugging prints"
	printed := strings.Repeat("decoding\n", slowOutput/4)

	assert.Regexp(t, failure+"\n.* 2 MiB.*"+advice, checkMessage(Failing, printed+failure))
	assert.NotContains(t, checkMessage(Failing, "decoding\n"+failure), advice)
	assert.NotContains(t, checkMessage(Passed, printed), advice)
}
