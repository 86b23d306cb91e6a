package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRelink(t *testing.T) {
	t.Chdir("../..")
	b := &book{src: t.TempDir(), pages: map[string]bool{}}
	got, err := b.relink("[a](../tutorials/glossary.md#High-watermark) [b](../engine/doc.go) [c](03-crashes.ipynb#Build-it)", "")
	require.NoError(t, err)
	assert.Equal(t, "[a](glossary.md#high-watermark) [b](code/engine/doc.go.md) [c](03-crashes.ipynb#build-it)", got)
	listing, err := os.ReadFile(filepath.Join(b.src, "code", "engine", "doc.go.md"))
	require.NoError(t, err)
	assert.Regexp(t, "^---\nno-search: true\n---\n", string(listing))
	_, err = b.relink("[a](../engine/absent.go)", "")
	assert.ErrorContains(t, err, "absent.go")
}

func TestRelinkFromTheManual(t *testing.T) {
	t.Chdir("../..")
	b := &book{src: t.TempDir(), pages: map[string]bool{}}
	for target, want := range map[string]string{
		"tutorials/README.md":                   "index.md#the-course",
		"tutorials/README.md#extras":            "index.md#extras",
		"tutorials/README.md#run-the-lessons":   "course.md#run-the-lessons",
		"tutorials/00-tour/README.md#next":      "00-tour.ipynb#next",
		"docs/kafka.md#Kafka's-(own)-API?":      "manual/kafka.md#kafkas-own-api",
		"tutorials/track/README.md#Disk-faults": "code/tutorials/track/README.md.md#disk-faults",
		"engine/doc.go#L10":                     "code/engine/doc.go.md",
		"docs/kafka.md":                         "manual/kafka.md",
		".github/workflows":                     "code/dot-github/workflows.md",
	} {
		got, err := b.relink("[a](../"+target+")", "../")
		require.NoError(t, err)
		assert.Equal(t, "[a](../"+want+")", got)
	}
}
