package track

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const formerName, currentName = "21-by-command.ipynb", "21-manual-failover.ipynb"

// copyFrom12 returns the copy of lesson 21 that release 1.2 made, and the same copy with an answer and a verdict.
func copyFrom12(t *testing.T) (unedited, answered string) {
	unedited = readFile(t, "testdata", "1.2", formerName)
	answered = strings.NewReplacer(`panic(lab.YourTurn(\"write commonPrefix\"))`, "return 0 // my answer", `"outputs": []`, `"outputs": [{"text": ["PASSED"]}]`).
		Replace(unedited)
	require.Contains(t, answered, "my answer")
	return unedited, answered
}

func readFile(t *testing.T, path ...string) string {
	data, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return string(data)
}

// projectWith returns a checkout with the given files in mine.
func projectWith(t *testing.T, files map[string]string) string {
	dir := newProject(t)
	for _, name := range []string{"engine", "docs", "tutorials/README.md", "tutorials/glossary.md", "tutorials/21-manual-failover/README.md"} {
		target, err := filepath.Abs(filepath.Join(root, name))
		require.NoError(t, err)
		require.NoError(t, os.Symlink(target, filepath.Join(dir, name)))
	}

	// Only the lessons that these tests open keep their cells, so that Start is quick.
	lessons, err := fs.Glob(os.DirFS(dir), "notebooks/[0-9]*.ipynb")
	require.NoError(t, err)
	for _, lesson := range lessons {
		if name := filepath.Base(lesson); name != currentName && name != "09-replication.ipynb" {
			writeFile(t, filepath.Join(dir, lesson), `{"cells": [], "nbformat": 4}`)
		}
	}

	require.NoError(t, os.Mkdir(filepath.Join(dir, mine), 0o755))
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, mine, name), []byte(text), 0o644))
	}
	return dir
}

func backups(t *testing.T, dir string) (texts []string) {
	files, err := fs.Glob(os.DirFS(filepath.Join(dir, mine)), "old/*/*")
	require.NoError(t, err)
	for _, file := range files {
		texts = append(texts, readFile(t, dir, mine, file))
	}
	return texts
}

func TestCopiesSurviveARename(t *testing.T) {
	unedited, answered := copyFrom12(t)
	other := strings.Replace(answered, "my answer", "my second answer", 1)
	links := regexp.MustCompile(`\]\(([^)#:]+)[)#]`)
	for name, c := range map[string]struct{ before, after map[string]string }{ // "" is the current lesson
		"answered":         {map[string]string{formerName: answered}, map[string]string{currentName: answered}},
		"unedited":         {map[string]string{formerName: unedited}, map[string]string{currentName: ""}},
		"not a notebook":   {map[string]string{formerName: "{"}, map[string]string{currentName: "{"}},
		"old one answered": {map[string]string{formerName: answered, currentName: unedited}, map[string]string{currentName: answered}},
		"new one answered": {map[string]string{formerName: unedited, currentName: answered}, map[string]string{currentName: answered}},
		"both answered":    {map[string]string{formerName: answered, currentName: other}, map[string]string{formerName: answered, currentName: other}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := projectWith(t, c.before)
			_, err := Start(dir)
			require.NoError(t, err)
			saved := backups(t, dir)
			created, err := Start(dir)
			require.NoError(t, err)
			assert.Empty(t, created)
			assert.Equal(t, saved, backups(t, dir), "a second start changes nothing")
			files, err := fs.Glob(os.DirFS(filepath.Join(dir, mine)), "21-*")
			require.NoError(t, err)
			assert.Len(t, files, len(c.after))
			for file, want := range c.after {
				got := readFile(t, dir, mine, file)
				if want == "" {
					assert.Contains(t, got, "TestL21_")
					continue
				}
				assert.Equal(t, links.ReplaceAllString(want, ""), links.ReplaceAllString(got, ""), "only links change")
				assert.Contains(t, append(saved, got), want, "the original is kept")
				for _, link := range links.FindAllStringSubmatch(got, -1) {
					_, err := os.Stat(filepath.Join(dir, mine, link[1]))
					assert.NoError(t, err)
				}
			}
		})
	}
}

func TestProgressAndResetFindAFormerCopy(t *testing.T) {
	_, answered := copyFrom12(t)
	dir := projectWith(t, map[string]string{formerName: answered})
	lessons, err := Lessons(dir)
	require.NoError(t, err)
	assert.Equal(t, Passed, lessons[len(lessons)-1].Exercise)
	_, err = Reset(dir, "21", time.Now())
	require.NoError(t, err)
	_, err = Start(dir)
	require.NoError(t, err)
	assert.NotContains(t, readFile(t, dir, mine, currentName), "my answer")
	assert.Equal(t, []string{answered}, backups(t, dir))
}

func TestLinksToMergedLessonsAndPages(t *testing.T) {
	dir := projectWith(t, map[string]string{"notes.ipynb": "[a](24-importing.ipynb) [b](24-from-another-system.ipynb) [c](../docs/phases.md)"})
	_, err := Start(dir)
	require.NoError(t, err)
	assert.Equal(t, "[a](19-migration.ipynb) [b](19-migration.ipynb) [c](../tutorials/README.md)", readFile(t, dir, mine, "notes.ipynb"))
}

func TestLinksToMovedFiles(t *testing.T) {
	dir := projectWith(t, map[string]string{"notes.ipynb": "[a](../engine/topic/gone.go) [b](13-what-a-quorum-is.ipynb) [c](../engine/doc.go)"})
	_, err := Start(dir)
	require.NoError(t, err)
	assert.Equal(t, "[a](../engine/topic) [b](contents.ipynb) [c](../engine/doc.go)", readFile(t, dir, mine, "notes.ipynb"))
}

func TestLinksToMovedPackages(t *testing.T) {
	moved := map[string]string{
		"kafka":                         "internal/broker/kafka",
		"kafka/conn.go":                 "internal/broker/kafka/conn.go",
		"kafka/gone.go":                 "internal/broker/kafka",
		"internal/coordinator/shard.go": "internal/broker/coordinator/shard.go",
		"topic/gone/gone.go":            "topic",
	}
	for old, now := range moved {
		dir := projectWith(t, map[string]string{"notes.ipynb": "[a](../engine/" + old + ")"})
		_, err := Start(dir)
		require.NoError(t, err)
		assert.Equal(t, "[a](../engine/"+now+")", readFile(t, dir, mine, "notes.ipynb"))
	}
}
