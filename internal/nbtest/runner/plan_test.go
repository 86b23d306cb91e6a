package runner

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var testLimits = notebookLimits{named: 64 * notebookMinSize, others: 16 * notebookMinSize}

// makeModule returns the directory of a notebook, one below its module's, with some sparse files
// and links (NAME>TARGET). A file "big" fits within neither of testLimits, and "mid" within one.
func makeModule(t *testing.T, files string) string {
	dir := filepath.Join(t.TempDir(), "a [module]*", "notes")
	sizes := map[string]int64{"big": testLimits.named + 1, "mid": testLimits.named / 2}
	for file := range strings.FieldsSeq("../go.mod n.ipynb " + files) {
		name, target, isLink := strings.Cut(file, ">")
		name = filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		if isLink {
			require.NoError(t, os.Symlink(strings.Replace(target, "$PWD", dir, 1), name))
			continue
		}
		require.NoError(t, os.WriteFile(name, nil, 0o644))
		require.NoError(t, os.Truncate(name, sizes[filepath.Base(name)]))
	}
	return dir
}

func makePlan(t *testing.T, dir, named, copies string) *notebookPlan {
	paths := NotebookPaths{Named: strings.Fields(named), Copies: strings.Fields(copies)}
	p, err := newNotebookPlan(dir, paths, testLimits)
	require.NoError(t, err)
	return p
}

// A write changes the original of each linked file and of no copied one. A new file beside one of
// them goes to the same side.
func TestDirectoriesAreCopiedOrLinkedWhole(t *testing.T) {
	const broker = "v/d/__cluster_metadata/lock v/d/topics/a/log.meta v/d/topics/b/big"
	for name, c := range map[string]struct{ copied, linked, links, named, copies string }{
		"small":              {copied: "a d/lock d/e/0 ../sibling/a ../.git/index"},
		"large":              {copied: "a z/a", linked: "d/index d/e/mid d/f/a"},
		"large file":         {copied: "a", linked: "big", named: "big"},
		"named":              {copied: "d/index d/e/mid", named: "d/new/file"},
		"named by a pattern": {copied: "d[1]/mid", linked: "d1/mid", named: "../notes/d[*"},
		"named in part":      {linked: "d/index d/e/big d/f/a", named: "d/index d/f d/new"},
		"total":              {copied: "b/mid c/a", linked: "a/mid a/more", named: "a b"},
		"many files":         {copied: "z/a", linked: "d/" + strings.Repeat("e/", 16) + "a"},
		"outside":            {copied: "../../o/a ../../o/b", linked: "../../p/a", named: "../../o/a"},
		"Kafka's":            {linked: "k/meta.properties k/big k.logbook/a", named: "k.logbook"},

		"in a small log":       {copied: "log.meta mid ../a"},
		"in a large log":       {linked: "log.meta big mark"},
		"in another store":     {linked: "LOCK index tables/big"},
		"below a small broker": {copied: "a ../../__cluster_metadata/lock ../../topics/mid"},
		"below a large broker": {linked: "a ../../__cluster_metadata/lock ../../topics/big"},
		"below a stray lock":   {copied: "a lock/lock.go", linked: "big ../../lock"},

		"link outside":      {copied: "../../o/d/a l/a", linked: "../../o/e/big", links: "l>../../o/d"},
		"absolute link":     {copied: "e/a d/l/a", links: "d/l>$PWD/e"},
		"named link":        {copied: "../../o/mid l/mid", links: "l>../../o", named: "l"},
		"link into a store": {linked: "d/e/a d/big l/a", links: "l>d/e"},
		"link from a store": {linked: "d/index ../../o/big d/l/big", links: "d/l>../../../o"},
		"link into a broker": {
			linked: "../../o/__cluster_metadata/big ../../o/topics/a l/a",
			links:  "l>../../o/topics",
		},
		"odd links": {
			copied: "d/a d/up/d/a",
			linked: "big",
			links:  "d/up>.. d/loop>loop d/gone>none d/null>/dev/null d/e>../e e/d>../d",
		},

		"rule":                {copied: "v/d/big v/d/index", linked: "v/e/big", copies: "v/d/big"},
		"rule in a broker":    {copied: broker, linked: "v/e/big", copies: "v/d/topics/a"},
		"rule with a pattern": {copied: "d1/big", linked: "e/big", copies: "d*"},
		"rule for all":        {copied: "big d/big", copies: "."},
		"rule beside a log":   {copied: "log.meta big ../d/big", copies: "../d"},
		"rule through a link": {copied: "d/big e/f/a d/l/f/a", links: "d/l>../e", copies: "d/l/f"},
	} {
		t.Run(name, func(t *testing.T) {
			all := c.copied + " " + c.linked
			dir := makeModule(t, c.links+" "+all)
			f, err := newNotebookFiles(t.TempDir(), makePlan(t, dir, c.named, c.copies))
			require.NoError(t, err)
			reachesOriginal := func(file string) bool {
				require.NoError(t, os.WriteFile(f.root+f.dir+"/"+file, []byte(file), 0o644))
				data, _ := os.ReadFile(filepath.Join(dir, file))
				return string(data) == file
			}

			for file := range strings.FieldsSeq(all) {
				isLinked := slices.Contains(strings.Fields(c.linked), file)
				require.FileExists(t, f.root+f.dir+"/"+file)
				assert.Equal(t, isLinked, reachesOriginal(file), file)

				if strings.Trim(filepath.Dir(file), "./") == "" {
					isLinked = c.copied == "" // new files here are real only if all files are
				}
				assert.Equal(t, isLinked, reachesOriginal(file+".new"), file+".new")
			}
		})
	}
}

func TestDescribeLinks(t *testing.T) {
	dir := makeModule(t, "a d/big .git/big .data/big ../../o/big")
	assert.Contains(t, makePlan(t, dir, ".data", "").describeLinks(), "original: .data, d; ")
	assert.Empty(t, makePlan(t, dir, "", "d").describeLinks())
}
