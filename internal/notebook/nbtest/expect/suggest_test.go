package expect

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// The suggested lines make the cell pass. There are none for a lost, repeated or changed record.
func TestSuggest(t *testing.T) {
	for _, c := range []struct {
		stored, got string
		rules       int
	}{
		{"took 1.5ms", "took 980µs", 1},
		{"a     12ms|", "a 1m2.003s|", 1},
		{"on 127.0.0.1:4000", "on 127.0.0.1:51234", 1},
		{"&{0xc000012345}", "&{0x2f1c40aa0010}", 1},
		{"/tmp/log123/a", "/tmp/log9/a", 1},
		{"2026-01-01 10:00:00.1 +0000 UTC m=+0.01", "2026-01-02 11:00:00 +0100 CET m=+0.2", 1},
		{"a\nb", "b\na", 1},
		{"a 1s\nb [::1]:1", "b [::1]:2\na 2s", 3},
		{"3 records in 1s", "2 records in 2s", 0},
		{"1s\n2s", "1s", 0},
		{"a\nb\nb", "b\na\na", 0},
	} {
		got := Output{Stdout: c.got}
		rules, _ := Output{Stdout: c.stored}.Suggest(got, false)
		assert.Len(t, rules, c.rules, c.stored)

		saved := savedCell(t, "// test: "+strings.Join(rules, "\n// test: "), c.stored).Expected()
		assert.Equal(t, c.rules > 0, saved.difference(got.mask(saved.Patterns), saved.AnyOrder) == "", c.stored)
	}
}

// In each text, @ is a duration that varies, and # is a result.
func TestSuggestedRulesKeepCheckingResults(t *testing.T) {
	for text, lines := range map[string]int{
		"a failover costs #\nlevel=INFO took=@":           1,
		"the failover took #\nthe run took @":             1,
		"outage # in @":                                   1,
		"@ elapsed\n# outage":                             1,
		"all     #  @\nleader  #  @\nnone    #  @":        1,
		"run 1: @\nrun 2: @\nrun 3: @\noutage #":          1,
		"load @ (p99 #)\nread @ (p99 #)":                  1,
		"build=@ outage=# test=@ lag=#":                   2,
		"msg=a took=0s\nmsg=b took=@\noutage #":           1,
		"| all | # | @ |\n| leader | # | @ |\ntotal # ok": 1,
	} {
		fill := func(varying, result string) string {
			return strings.NewReplacer("@", varying, "#", result).Replace(text)
		}
		stored := fill("1.5ms", "602ms")
		got := Output{Stdout: fill("980µs", "602ms")}
		rules, _ := Output{Stdout: stored}.Suggest(got, false)
		assert.Len(t, rules, lines, text)

		saved := savedCell(t, "// test: "+strings.Join(rules, "\n// test: "), stored).Expected()
		passes := func(stdout string) bool {
			return saved.difference(Output{Stdout: stdout}.mask(saved.Patterns), false) == ""
		}
		later := fill("2s", "602ms")
		assert.True(t, passes(strings.ReplaceAll(later, "=0s", "=1ms")), "%s with %q", text, rules)
		for at := range len(later) {
			if rest, ok := strings.CutPrefix(later[at:], "602ms"); ok {
				assert.False(t, passes(later[:at]+"9.1s"+rest), "%s with %q", text, rules)
			}
		}
	}
}

func TestSuggestNamesWhatItStopsChecking(t *testing.T) {
	for _, c := range []struct {
		stored, got string
		unchecked   []string
	}{
		{"a 1ms\nb 2ms", "a 3ms\nb 4ms", nil},
		{"9s, 1ms, 9s, 8s", "9s, 1ms, 2s, 8s", []string{"9s", "1ms", "8s"}},
		{"run 1 took 3ms\nrun 2 took 4ms", "run 1 took 3ms\nrun 2 took 5ms", []string{"3ms"}},
	} {
		got := Output{Stdout: c.got}
		rules, unchecked := Output{Stdout: c.stored}.Suggest(got, false)
		assert.Len(t, rules, 1, c.stored)
		assert.Equal(t, c.unchecked, unchecked, c.stored)
	}
}
