package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const quotedFile = `package log

// Sum adds.
func (l *Log[T]) Sum() (n int) {
	for _, v := range l.values {
		if v > 0 { // not "}"
			n += v
		}
	}
	l.calls++

	return n
}
`

func projectWithQuote(t *testing.T, args string) *options {
	o := project(t, "# 90\n\n<!-- quote "+args+" -->\n\nProse.\n")
	require.NoError(t, os.Mkdir(filepath.Join(o.root, "log"), 0o755))
	edit(t, o, "log/log.go", quotedFile+"\nfunc long() {"+strings.Repeat("\n", maxQuoteLines)+"}\n")
	return o
}

func TestQuoteSelectsLines(t *testing.T) {
	for args, want := range map[string]string{
		`log/log.go Log.Sum`:                                  strings.TrimSpace(strings.TrimPrefix(quotedFile, "package log")),
		`log Log.Sum to "adds"`:                               "// Sum adds.",
		`log Log.Sum from "calls" to "return"`:                "l.calls++\n\nreturn n",
		"log Log.Sum from `not \"}\"` to \"n +=\"":            "if v > 0 { // not \"}\"\n\tn += v\n}",
		`log Log.Sum from "n +=" to "v" from "return" to "n"`: "\t\tn += v\n// …\nreturn n",
	} {
		o := projectWithQuote(t, args)
		require.NoError(t, o.processLesson("90-test"), args)
		assert.Contains(t, read(t, o, "tutorials/90-test/README.md"),
			" -->\n```go quote\n"+want+"\n```\n\nFrom `Log.Sum` in [log/log.go](../../log/log.go).\n\n<!-- /quote -->\n\nProse.\n", args)
	}
}

func TestBadQuotes(t *testing.T) {
	for args, want := range map[string]string{
		`log`:                               "a quote has the form",
		`log Sum`:                           "log does not declare Sum",
		`gone.go Log.Sum`:                   "gone.go does not declare",
		`log Log.Sum from "gone"`:           `contains "gone"`,
		`log Log.Sum from "calls" to "for"`: `contains "for"`,
		`log Log.Sum until "for"`:           `unexpected "until"`,
		`log Log.Sum from "for`:             "not a Go string literal",
		`log long`:                          "has 26 lines",
	} {
		err := projectWithQuote(t, args).processLesson("90-test")
		assert.ErrorContains(t, err, "README.md:3: ", args)
		assert.ErrorContains(t, err, want, args)
	}
}

func TestQuoteFollowsTheCode(t *testing.T) {
	o := projectWithQuote(t, "log Log.Sum")
	check := &options{root: o.root, check: true}
	for _, code := range []string{"v > 0", "v > 1"} {
		edit(t, o, "log/log.go", strings.Replace(quotedFile, "v > 0", code, 1))
		require.ErrorContains(t, check.processLesson("90-test"), "the quote differs from the code")
		require.NoError(t, o.processLesson("90-test"))
		require.NoError(t, check.processLesson("90-test"))
		assert.Contains(t, read(t, o, "notebooks/90-test.ipynb"), code)
	}
	woven := read(t, o, "tutorials/90-test/README.md")
	assert.Equal(t, 1, strings.Count(woven, quoteEnd))
	o.fromNotebook = true
	require.NoError(t, o.processLesson("90-test"))
	assert.Equal(t, woven, read(t, o, "tutorials/90-test/README.md"))
}
