package testcontrol

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSplitCommand(t *testing.T) {
	for line, want := range map[string][]string{
		" a  b\r\n":                   {"a", "b"},
		`"x" 'y' {"a":1} {broken ' [`: {`"x"`, "'y'", `{"a":1}`, "{broken", "'", "["},
		`"x \"y\"\n" 'x y' z`:         {"x \"y\"\n", "x y", "z"},
		`{"id": "s"} [1, 2]`:          {`{"id": "s"}`, "[1, 2]"},
		`{'id': 's'}`:                 nil,
		`{"id": "s"`:                  nil,
		`"x y`:                        nil,
		"\"x \xff\"":                  nil,
		`'{"id": "s"'`:                {`{"id": "s"`},
		`"x y"z`:                      nil,
	} {
		got, err := splitCommand(line)
		assert.Equal(t, want, got, line)
		assert.Equal(t, want == nil, err != nil, line)
	}
}
