package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestDescribeOutdated(t *testing.T) {
	var out strings.Builder
	describeOutdated(&out, "/lessons", nil)
	assert.Empty(t, out.String())

	describeOutdated(&out, "/lessons", []string{"09-replication", "24-from-another-system"})
	assert.Contains(t, out.String(), "mine/09-replication.ipynb has a newer version: make reset N=09-replication\n")
	assert.Contains(t, out.String(), "is now part of 19-migration: make reset N=24-from-another-system\n")
	assert.Contains(t, out.String(), "in /lessons.")
}
