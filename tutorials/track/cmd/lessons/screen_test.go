package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/tutorials/track"
)

func TestFrameSaysWhenItDoesNotFit(t *testing.T) {
	e := &exercise{verdict: track.Verdict{Output: strings.Repeat("x", 200)}} // three rows
	l := &learner{exercises: []*exercise{e}, current: e}
	rows := strings.Count(l.frame(80, 100), "\n") + 3

	assert.NotContains(t, l.frame(80, rows), "scroll up")
	assert.Contains(t, l.frame(80, rows-1), "scroll up")
}

func TestListGivesNoFinalCountWhileItGrades(t *testing.T) {
	passed, unknown := &exercise{Exercise: track.Passed}, &exercise{isStale: true}
	l := &learner{exercises: []*exercise{passed, unknown}}
	assert.Contains(t, l.list(), "solved at least 1 of 2")

	unknown.isStale = false
	assert.Contains(t, l.list(), "solved 1 of 2")
}
