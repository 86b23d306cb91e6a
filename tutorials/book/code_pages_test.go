package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMarkdownListingHasTheHeadingsOfItsFile(t *testing.T) {
	top := "# Title\n\n```sh\n## not a heading\n```\n"
	section := "### Disk faults\n\nText.\n"

	want := listing("markdown", top, 1) + "\n## Disk faults\n\n" + listing("markdown", section, 6)
	assert.Equal(t, want, markdownListing(top+section))
}
