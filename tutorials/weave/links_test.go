package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"logbook/tutorials/internal/course"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var link = regexp.MustCompile(`\]\(([^)\s]+)\)`)

// codeBlock matches fenced code, in which a generic call looks like a link.
var codeBlock = regexp.MustCompile("(?ms)^" + fence + ".*?^" + fence)

// Relative links must resolve in the generated notebooks. TestManualLinks checks their sources.
func TestLinksResolve(t *testing.T) {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	check := func(file, text string) {
		for _, m := range link.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
			to, anchor, _ := strings.Cut(m[1], "#")
			if to == "" || strings.Contains(to, "://") || strings.HasPrefix(to, "mailto:") {
				continue
			}
			// A forge also shows the notebooks. It may ignore an anchor's case, but not its punctuation.
			assert.Equal(t, forgeAnchor(anchor), strings.ToLower(anchor), "%s links to %s", file, m[1])

			path := filepath.Join(filepath.Dir(file), to)
			_, err := os.Stat(path)
			assert.NoError(t, err, "%s links to %s", file, m[1])
			rel, err := filepath.Rel(root, path)
			require.NoError(t, err)
			assert.False(t, strings.HasPrefix(rel, ".."), "%s links out of the project: %s", file, m[1])
		}
	}
	lessons, err := fs.Glob(os.DirFS(root), "tutorials/[0-9]*/README.md")
	require.NoError(t, err)
	require.NotEmpty(t, lessons)
	// Weave the notebooks again, since a reader may have saved changes to the tracked ones.
	o := &options{root: root}
	contents, err := o.readContents()
	require.NoError(t, err)
	sources := []*lesson{contents}
	for _, file := range lessons {
		l, err := readLesson(root, filepath.Base(filepath.Dir(file)))
		require.NoError(t, err)
		sources = append(sources, l)
	}
	for _, l := range sources {
		file, n := filepath.Join(root, o.notebookFile(l.name)), l.weaveNotebook(nil)
		assert.FileExists(t, file)
		assert.NoError(t, o.linkSections(l, n))
		for _, c := range n.Cells {
			if c.Type == "markdown" {
				text := string(c.Source)
				check(file, text)
				assert.NotRegexp(t, `\d[^)]*/README\.md\)`, text, "%s links to a lesson's source, not to its notebook", file)
			}
		}
	}

	// A starter notebook has no source. Its anchors must be those that weave would write.
	for _, name := range course.Starters {
		starter := &lesson{name: name, file: o.notebookFile(name)}
		n, err := o.readNotebook(name)
		require.NoError(t, err)
		require.NotNil(t, n)
		for _, c := range n.Cells {
			if c.Type != "markdown" {
				continue
			}
			check(filepath.Join(root, starter.file), string(c.Source))
			replaceSectionLinks(string(c.Source), func(file, anchor string) string {
				want, err := o.jupyterLink(starter, file, forgeAnchor(anchor))
				if assert.NoError(t, err, "%s links to %s#%s", starter.file, file, anchor) {
					assert.Equal(t, want, file+"#"+anchor, starter.file)
				}
				return want
			})
		}
	}
}
