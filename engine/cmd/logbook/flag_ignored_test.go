package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestIgnoredFlagsAreReported(t *testing.T) {
	for args, want := range map[string]string{
		"repair data -b host --token x":                           "broker token",
		"sim shrink --seeds 5 --timeout 1s":                       "timeout seeds",
		"sim --seeds 5":                                           "",
		"copy a b -b host --timeout 1s":                           "broker",
		"topic list -b ./data --user alice --tls":                 "user tls",
		"topic list -b host --user alice --tls":                   "",
		"topic list -b kafka://bob:x@host --user alice --token y": "user token",
		"topic list -b kafka://bob@host --token y --tls":          "",
		"topic list -b kafka://host?tls=false --tls-ca ca.pem":    "tls-ca",
		"consume t --format json --encoding hex":                  "encoding",
	} {
		root := rootCommand()
		cmd, flags, err := root.Find(strings.Fields(args))
		require.NoError(t, err)
		require.NoError(t, cmd.ParseFlags(flags))
		var notes strings.Builder
		root.SetErr(&notes)
		require.NoError(t, root.PersistentPreRunE(cmd, nil), args)
		got := regexp.MustCompile(`note: --(\S+) is ignored: .*\n`).ReplaceAllString(notes.String(), "$1 ")
		assert.Equal(t, want, strings.TrimSpace(got), args)
	}
}
