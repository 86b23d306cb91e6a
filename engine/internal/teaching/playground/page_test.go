package playground

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPageShowsLicences(t *testing.T) {
	page := Page("", nil, "Copyright A & B <a@example.org>")
	assert.Contains(t, page, "<pre>Copyright A &amp; B &lt;a@example.org&gt;</pre>")
}
