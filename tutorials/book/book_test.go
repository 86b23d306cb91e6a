//go:build exhaustive

package main

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/internal/course"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Every link in the book resolves and every picture has alt text. The test reads the tracked notebooks, which a reader
// may have overwritten, so plain go test skips it.
func TestSources(t *testing.T) {
	t.Chdir("../..")
	b := &book{src: t.TempDir(), pages: map[string]bool{}}
	require.NoError(t, b.prepare())
	lessons, err := fs.Glob(os.DirFS(b.src), "*.ipynb")
	require.NoError(t, err)
	require.Greater(t, len(lessons), 15)
	for _, file := range lessons {
		file = filepath.Join(b.src, file)
		name, pictures := strings.TrimSuffix(filepath.Base(file), ".ipynb"), 0
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		var nb struct {
			Cells []struct {
				Type     string `json:"cell_type"`
				Source   ipynb.Text
				Outputs  []struct{ Data map[string]any }
				Metadata struct {
					MystNB struct{ Image struct{ Alt string } } `json:"mystnb"`
				}
			}
		}
		require.NoError(t, json.Unmarshal(data, &nb))
		for _, c := range nb.Cells {
			// A generic function's signature looks like a link.
			prose := regexp.MustCompile("(?ms)^```go.*?^```").ReplaceAllString(string(c.Source), "")
			for _, m := range regexp.MustCompile(`\]\(([^)#:]+)\)`).FindAllStringSubmatch(prose, -1) {
				if c.Type == "markdown" {
					assert.FileExists(t, filepath.Join(b.src, filepath.FromSlash(m[1])), filepath.Base(file))
				}
			}
			for _, o := range c.Outputs {
				if o.Data["image/svg+xml"] != nil {
					pictures++
					assert.NotEmpty(t, c.Metadata.MystNB.Image.Alt, "%s: a picture has no alt text", filepath.Base(file))
				}
			}
		}
		drawn, err := filepath.Glob(filepath.Join("tutorials", name, "pictures", "*.svg"))
		require.NoError(t, err)
		if !slices.Contains(course.Starters, name) { // it has no Markdown source
			assert.Equal(t, len(drawn), pictures, "%s has the pictures that its source shows", name)
		}
		index, err := os.ReadFile(filepath.Join(b.src, "index.md"))
		require.NoError(t, err)
		assert.Contains(t, string(index), "\n"+name+"\n", "the book's sections")
		assert.Contains(t, string(index), "]("+name+".ipynb)", "the contents")
	}
	glossary, err := os.ReadFile(filepath.Join(b.src, "glossary.md"))
	require.NoError(t, err)
	for _, m := range regexp.MustCompile(`\]\(([^)]+)\)`).FindAllStringSubmatch(string(glossary), -1) {
		assert.FileExists(t, filepath.Join(b.src, m[1]), "the glossary")
	}
	var words []string
	for _, m := range regexp.MustCompile(`(?m)^## (.+)\n\n.*$`).FindAllStringSubmatch(string(glossary), -1) {
		words = append(words, strings.ToLower(m[1]))
		assert.Contains(t, m[0], ".ipynb)", "the lesson that shows it")
	}
	assert.Greater(t, len(words), 40)
	assert.True(t, slices.IsSorted(words), "in order")
	index, err := os.ReadFile(filepath.Join(b.src, "index-of-terms.md"))
	require.NoError(t, err)
	for _, want := range []string{"- [high watermark](glossary.md#high-watermark): [0", "- KIP-966: ", "- `min.insync.replicas`: "} {
		assert.Contains(t, string(index), want)
	}
}

// The website hides an output for every prediction, and the EPUB hides nothing.
func TestOnlyTheWebsiteHidesAnswers(t *testing.T) {
	t.Chdir("../..")
	web, epub := &book{src: t.TempDir(), pages: map[string]bool{}}, &book{src: t.TempDir(), epub: true, pages: map[string]bool{}}
	lessons := lessonNotebooks()
	require.NotEmpty(t, lessons)
	for _, file := range lessons {
		read := func(b *book) string {
			require.NoError(t, b.copyLesson(file))
			data, err := os.ReadFile(filepath.Join(b.src, filepath.Base(file)))
			require.NoError(t, err)
			return strings.NewReplacer(`\u003c`, "<", `\u003e`, ">").Replace(string(data))
		}
		page := read(web)
		assert.GreaterOrEqual(t, strings.Count(page, `"hide-output"`), strings.Count(page, "**Predict:**"), file)
		assert.Equal(t, strings.Count(page, "<details"), strings.Count(page, "</details>"), file)
		assert.NotRegexp(t, `"hide-(output|cell)"|<details>|<iframe`, read(epub), file)
	}
}
