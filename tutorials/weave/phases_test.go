package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPhaseMapsAreCurrent(t *testing.T) {
	root, err := projectRoot()
	require.NoError(t, err)
	require.NoError(t, (&options{root: root, check: true}).weavePhases())
}
