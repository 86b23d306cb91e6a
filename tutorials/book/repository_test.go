package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRepositoryLinks(t *testing.T) {
	for _, suffix := range []string{"", "/", ".git"} {
		r, err := parseRepository("https://github.com/OWNER/NAME.go" + suffix)
		require.NoError(t, err)
		assert.Contains(t, r.runInstructions(), "git clone https://github.com/OWNER/NAME.go\ncd NAME.go\nmake notebook\n")
		assert.Contains(t, r.runInstructions(), "(https://mybinder.org/v2/gh/OWNER/NAME.go/HEAD?labpath=notebooks%2Fcontents.ipynb)")
		assert.Contains(t, r.lessonLinks("00-tour.ipynb"), "(https://github.com/OWNER/NAME.go/blob/HEAD/notebooks/00-tour.ipynb)")
	}
}

func TestUnknownRepositoryGetsNoLinks(t *testing.T) {
	r, err := parseRepository("")
	require.NoError(t, err)
	for _, text := range []string{r.runInstructions(), r.lessonLinks("00-tour.ipynb")} {
		assert.Contains(t, text, "make notebook")
		assert.NotContains(t, text, "http")
	}
}

func TestInvalidRepository(t *testing.T) {
	for _, address := range []string{"OWNER/NAME", "git@github.com:OWNER/NAME.git", "https://github.com/OWNER", "https://github.com/OWNER/NAME/tree/main"} {
		_, err := parseRepository(address)
		assert.ErrorContains(t, err, address)
	}
}
