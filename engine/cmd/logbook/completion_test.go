package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNamesAreCompleted(t *testing.T) {
	t.Parallel()
	a := startBroker(t)
	a.must("", "topic", "create", "flights")
	a.must("", "topic", "create", "delays")
	a.must("", "group", "reset", "dashboards", "flights")
	for _, c := range []struct {
		typed []string
		want  string
	}{
		{[]string{"consume", "fl"}, "flights\n:4\n"},
		{[]string{"topic", "describe", ""}, "delays\nflights\n:4\n"},
		{[]string{"group", "reset", ""}, "dashboards\n:4\n"},
		{[]string{"topic", "create", ""}, ":0\n"},
	} {
		out, errOut, code := run(t, "", append([]string{"__complete", "--broker", a.address, "--timeout", "1m"}, c.typed...)...)
		assert.Zero(t, code, errOut)
		assert.Equal(t, c.want, out, "%v", c.typed)
	}
}
