package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestResetToLatestReadsAnAddedPartition(t *testing.T) {
	t.Parallel()
	args := "t --timeout 1m -b " + t.TempDir()
	mustRunCommand(t, "", "topic create "+args)
	mustRunCommand(t, "old\n", "produce "+args)
	mustRunCommand(t, "", "group reset g "+args+" --to latest")

	mustRunCommand(t, "", "topic alter "+args+" --partitions 2")
	mustRunCommand(t, "new\n", "produce "+args+" -p 1")
	assert.Equal(t, "new\n", mustRunCommand(t, "", "consume "+args+" --group g --reset latest --count 1"))
}
