package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Debian 12's Docker does not use BuildKit.
func TestDockerfileNeedsNoBuildKit(t *testing.T) {
	text, err := os.ReadFile("../Dockerfile")
	require.NoError(t, err)

	const buildKit = `--(mount|network|security|link|chmod|parents|exclude|checksum)\b|<<|# *syntax=`
	assert.NotRegexp(t, buildKit, string(text))
}
