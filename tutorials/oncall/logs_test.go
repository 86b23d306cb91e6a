package oncall

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestGrep(t *testing.T) {
	var l logs
	log := l.logger("billing-1").With("group", "g")
	log.Debug("not kept")
	for _, member := range []string{"billing-1-ABCDEFGH2345", "billing-1-ZYXWVUTS7654"} {
		log.Warn("lost", "member", member, "addr", "127.0.0.1:40123")
	}
	assert.Equal(t, "billing-1  WARN  lost group=g member=billing-1 addr=127.0.0.1\n", l.grep("."))
	assert.Equal(t, "no log line matches \"kept\"\n", l.grep("kept"))
	assert.Contains(t, l.grep("("), "is not a regular expression")
}
