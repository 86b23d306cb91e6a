package cells

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAnswerInANewCellIsGraded(t *testing.T) {
	const (
		grade    = "lab.Grade(check(f))"
		exercise = "a: var check any\nfunc f(x, y int) int { panic(1) }\nfunc g() {}\n%%\n" + grade
		answer   = "func f(p int, q int) (n int) { return 0 }"
	)
	for name, c := range map[string]struct {
		texts []string
		want  string
	}{
		"a new cell":            {[]string{exercise, answer}, grade},
		"that cell again":       {[]string{exercise, "b: " + answer, "b: " + answer}, grade},
		"after a trial":         {[]string{exercise, answer + "\n%%\nf(1, 2)", answer}, grade},
		"its own statements":    {[]string{exercise, answer + "\n%%\nf(1, 2)"}, "f(1, 2)"},
		"a later cell":          {[]string{exercise, answer, "var z int"}, ""},
		"another function":      {[]string{exercise, "func g() {}"}, ""},
		"another signature":     {[]string{exercise, "func f(x, y, z int) {}"}, ""},
		"a corrected signature": {[]string{exercise, "func f(x int) {}", answer}, grade},
		"a variable":            {[]string{exercise, "var f int"}, ""},
		"deleted statements":    {[]string{exercise, "a: " + answer}, ""},
		"a removed check":       {[]string{exercise, "%rm check", answer}, ""},
		"statements that call":  {[]string{answer + "\n%%\nf(1, 2)", answer}, ""},
	} {
		p, err := run(t, c.texts...)
		require.NoError(t, err)
		assert.Equal(t, c.want, strings.TrimSpace(p.Body().Text), name)
	}
}
