package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSidebarFollowsTheCourse(t *testing.T) {
	numbers := strings.Join(regexp.MustCompile(`(?m)^\d\d`).FindAllString(sidebar(""), -1), " ")
	assert.Regexp(t, "^00 01 02 03 04 05 06 07 08 09 10 11 26 27 28 29 30 31 12 ", numbers)
}

func TestSidebarHasEveryPageOfTheManual(t *testing.T) {
	t.Chdir("../..")
	index, err := os.ReadFile(manualIndex)
	require.NoError(t, err)
	files, err := filepath.Glob("docs/[^.]*.md")
	require.NoError(t, err)
	var listed []string
	for _, m := range regexp.MustCompile(`(?m)^manual/(.+)$`).FindAllStringSubmatch(sidebar(string(index)), -1) {
		listed = append(listed, filepath.Join("docs", m[1]+".md"))
	}
	assert.ElementsMatch(t, files, listed, "each page needs one row in %s", manualIndex)
}
