package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHelpShowsPagesOfTheManual(t *testing.T) {
	for _, topic := range helpTopics {
		var out bytes.Buffer
		c := rootCommand()
		c.SetOut(&out)
		c.SetArgs([]string{"help", topic.page})
		require.NoError(t, c.Execute())
		assert.Greater(t, out.Len(), 500, topic.page)
		assert.NotContains(t, out.String(), "](", topic.page)
		assert.NotContains(t, out.String(), "| ---", topic.page)
	}
	assert.Equal(t, "Limits\n\n  a record\n      limit: 1 MiB\n      setting: none",
		pageText("# Limits\n\n<!-- generated: x -->\n| what | limit | setting |\n| --- | ---: | --- |\n| a [record](x.md) | `1 MiB` | none |\n"))
}

func TestHelpTopicNames(t *testing.T) {
	for name, title := range map[string]string{
		"errors": "Error codes", "guarantees": "Guarantees", "limits": "Limits", "migrate": "Migration", "operations": "Operations",
		"security": "Security", "upgrade": "Upgrades", "migration": "Migration", "tls": "Security", "settings": "Configuration",
	} {
		out, stderr, code := run(t, "", "help", name)
		require.Zero(t, code, stderr)
		assert.Regexp(t, "^"+title, out)

		out = strings.ReplaceAll(out, "// test: ", "") // a notebook's rule, not a page's directive
		assert.NotRegexp(t, "(?m)^(sh|console)$|test: ", out)
	}
}
