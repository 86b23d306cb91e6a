package runner

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTranslate(t *testing.T) {
	c := &notebookCell{tests: []string{"TestA", "TestB"}, aliases: []string{"TestA", "TestB_Cell2"}}
	for pattern, want := range map[string]string{
		"":                  "",
		"Other":             "",
		"A/(x|y)/[/|]":      "^TestA$/(x|y)/[/|]",
		"/x":                "^TestA$/x|^TestB$/x",
		"A|^TestB_Cell2$/x": "^TestA$|^TestB$/x",
	} {
		assert.Equal(t, want, c.translate(pattern), pattern)
	}

	const replay = "go test -run '^TestB$/^x$'"
	assert.Equal(t, "go test -run '^TestB_Cell2$/^x$'", c.withAliases(replay))

	c = &notebookCell{aliases: []string{"TestCell2"}}
	assert.Equal(t, "go test -run '^TestCell2$/^TestB$/^x$'", c.withAliases(replay))
	assert.Equal(t, "^TestB$/^x$", c.translate("^TestCell2$/^TestB$/^x$"))
}
