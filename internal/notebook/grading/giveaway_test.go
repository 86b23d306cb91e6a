package grading

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestGiveaways(t *testing.T) {
	const b, add = "func b() { a(); work() }", "func (l *Log) Add() { work() }"
	first := func(more ...string) []string {
		return append([]string{stubOf("a()"), checkOf("a()"), "[solution]func a() {}"}, more...)
	}
	log := "type Log struct{}\n" + add + "\n" + stubOf("(l *Log) Read()")
	checkLog := checkOf("new(Log).Add(); new(Log).Read()")

	for name, c := range map[string]struct {
		sources []string
		want    string // empty if the notebook is accepted
	}{
		"dependent":               {first(b, checkOf("b()"), "[solution]"+b), "cell 4 has b as"},
		"without a solution cell": {first(b, checkOf("b()")), "tests b, which students would get"},
		"one method":              {[]string{log, checkLog, "[solution]" + add}, "has Log.Add as"},

		"given method":           {[]string{log, checkLog}, ""},
		"driver in the check":    {first(b + "\n" + checkOf("b()")), ""},
		"driver of a new answer": {[]string{stubOf("a()"), b, checkOf("b()"), checkOf("b(); b()")}, ""},
		"unrelated helper":       {first("func h() {}", checkOf("h(); a()")), ""},
	} {
		_, err := load(t, c.sources...)
		if c.want == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, c.want, name)
		}
	}
}
