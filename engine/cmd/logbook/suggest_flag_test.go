package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A long flag typed with one hyphen, such as -group, is rejected instead of being parsed as "-g roup".
func TestFlagsWithOneHyphen(t *testing.T) {
	for typed, want := range map[string]string{
		"consume t -group g": "type --group", "consume t -group=g": "type --group", "consume t -timeout 5s": "type --timeout",
		"-broker h:1 topic list": "type --broker", "produce t -header a=b": "type --header", "-help": "type --help", "-version": "type --version",
		"consume -help":                  "type --help",
		"consume t -g g -o -3 -c5 -ec 1": "", "consume t -K -from": "", "consume t --key-separator -from": "", "consume t --follow -from": "type --from",
		"consume -- -group": "", "consume t --group=g": "", "nothing -x": "",
	} {
		err := checkSingleHyphen(rootCommand(), strings.Fields(typed))
		if want == "" {
			assert.NoError(t, err, typed)
		} else {
			assert.ErrorContains(t, err, want, typed)
		}
	}
}
