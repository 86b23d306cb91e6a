package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPhaseOverview(t *testing.T) {
	page := "## Before\n<!-- generated: phases -->\n## Phase 1: the append-only log\n\n## On call\n<!-- end -->\n## After\n"
	want := "```{container} phases\n- [**Phase 1** the append-only log](#phase-1-the-append-only-log)\n- [**On call** ](#on-call)\n```"
	assert.Equal(t, want, phaseOverview(page))
}
