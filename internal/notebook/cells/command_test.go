package cells

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWords(t *testing.T) {
	for command, want := range map[string][]string{
		`%args  --a="b c" "" "é\n\"" x\n`: {"%args", "--a=b c", "", "é\n\"", `x\n`},
		"env CITY=Zürich":                 {"env", "CITY", "Zürich"},
		`env A="b=c d"`:                   {"env", "A", "b=c d"},
		"env A b=c":                       {"env", "A", "b=c"},
		"env =a":                          {"env", "=a"},
		"%%bash\r":                        {"%%bash"},
	} {
		assert.Equal(t, want, Words(command), command)
	}
}
