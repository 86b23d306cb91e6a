package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"logbook/internal/notebook/ipynb"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The anchors on the right are those of JupyterLab 4.6.
func TestFindSection(t *testing.T) {
	for _, c := range []struct{ page, forge, jupyter string }{
		{"## CPU profiles", "cpu-profiles", "CPU-profiles"},
		{"# kafka-lite's stages\ntext", "kafka-lites-stages", "kafka-lite's-stages"},
		{"### Names: ours, too? ##", "names-ours-too", "Names:-ours,-too?"},
		{"## Interrupting `produce`", "interrupting-produce", "Interrupting-produce"},
		{"## `*_test.go` and a_b_c", "_testgo-and-a_b_c", "*_test.go-and-a_b_c"},
		{"## A [linked](x.md#y) **bold** _word_", "a-linked-bold-word", "A-linked-bold-word"},
		{"## 1 Sync (or not)", "1-sync-or-not", "1-Sync-(or-not)"},
		{"## `acks=all`", "acksall", "acks=all"},
		{"## Twice\n## TWICE", "twice", "Twice"},
		{"```sh\n# build IT\n```\n\n## Build it", "build-it", "Build-it"},
		{`<a id="old-name"></a>Text.`, "old-name", "old-name"},
	} {
		got, err := findSection(c.page, c.forge)
		require.NoError(t, err, c.page)
		assert.Equal(t, c.jupyter, got)
	}
}

// projectWithPage creates a project whose lesson has a link in line 5, and a page to link to.
func projectWithPage(t *testing.T, link string) (o *options, source string) {
	t.Helper()
	source = "# 90 A lesson\n\nNot links: `[a](#none)`, [b](https://example.org/a.md#B).\n\n" +
		"See [it](" + link + ").\n\n```text\nf[int](#none)\n```\n\n## Build it\n\nThe end.\n"
	o = project(t, source)

	page := "## API key\n## Sync (or not)?\n## Twice\n## Twice\n## Größe\n## 50% full\n```\n# Code\n```\n"
	for _, dir := range []string{"docs", "tutorials/91-other"} {
		require.NoError(t, os.MkdirAll(filepath.Join(o.root, dir), 0o755))
		edit(t, o, dir+"/README.md", page)
	}
	return o, source
}

func TestSectionLinksRoundTrip(t *testing.T) {
	for link, want := range map[string]string{
		"#build-it":                                  "90-test.ipynb#Build-it",
		"../../docs/README.md#api-key":               "../docs/README.md#API-key",
		"../../docs/README.md#sync-or-not":           "../docs/README.md#Sync-(or-not)?",
		"../../tutorials/91-other/README.md":         "91-other.ipynb",
		"../../tutorials/91-other/README.md#api-key": "../tutorials/91-other/README.md#API-key",
		"../../engine/doc.go#L10":                    "../engine/doc.go#L10",
	} {
		o, source := projectWithPage(t, link)
		require.NoError(t, o.processLesson("90-test"))
		assert.Contains(t, read(t, o, "notebooks/90-test.ipynb"), "See [it]("+want+").")
		require.NoError(t, o.processLesson("90-test"), "the notebook counts as unedited")

		o.fromNotebook = true
		require.NoError(t, o.processLesson("90-test"))
		assert.Equal(t, source, read(t, o, "tutorials/90-test/README.md"))
	}
}

func TestUnweaveReadsTheLinksOfEarlierReleases(t *testing.T) {
	n := &ipynb.Notebook{Cells: []ipynb.Cell{{
		Type:   "markdown",
		Source: "[a](#Build-it) [b](../tutorials/glossary.md#Api-key) [c](03-crashes.ipynb#a-torn-tail)",
	}}}
	want := "[a](#build-it) [b](../../tutorials/glossary.md#api-key) " +
		"[c](../../tutorials/03-crashes/README.md#a-torn-tail)\n"
	assert.Equal(t, want, unweave(n, &lesson{name: "90-test"}))
}

func TestLinksThatWouldNotArriveAreErrors(t *testing.T) {
	for link, want := range map[string]string{
		"#absent":                            "link to #absent: there is no such section",
		"../../docs/README.md#absent":        "link to ../docs/README.md#absent: there is no such section",
		"../../docs/README.md#API-key":       "in lower case",
		"../../docs/README.md#code":          "no such section",
		"../../docs/README.md#twice-1":       "of two equal headings",
		"../../docs/README.md#größe":         `a heading with "ö"`,
		"../../docs/README.md#50-full":       `a heading with "%"`,
		"../../docs/absent.md#a":             "absent.md: no such file",
		"../../notebooks/experiment.ipynb#a": "opens another notebook at its top",
	} {
		o, _ := projectWithPage(t, link)
		err := o.processLesson("90-test")
		require.ErrorContains(t, err, want, link)
		assert.True(t, strings.HasPrefix(err.Error(), "tutorials/90-test/README.md:5: "), "%v", err)
		assert.NoFileExists(t, filepath.Join(o.root, "notebooks", "90-test.ipynb"))
	}
}
