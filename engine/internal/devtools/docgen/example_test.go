package docgen

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParseExamples(t *testing.T) {
	examples, err := ParseExamples("# Title\n<!-- test: kill 2 -->\n```sh\na \\\n    b\n```\ntext\n")
	require.NoError(t, err)
	assert.Equal(t, []Example{{2, "test", "kill 2"}, {3, "sh", "a \\\n    b\n"}}, examples)
	for _, page := range []string{"\n    indented\n", "\n```\nno language\n```\n", "\n```sh\nunclosed\n"} {
		_, err := ParseExamples(page)
		assert.ErrorContains(t, err, "line 2", page)
	}
}
