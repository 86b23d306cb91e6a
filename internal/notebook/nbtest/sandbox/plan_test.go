package sandbox

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var testLimits = copyLimits{
	named:    64 * minSize,
	partial:  64 * minSize,
	possible: 48 * minSize,
	others:   16 * minSize,
}

// makeModule returns the directory of a notebook, one below its module's, with some sparse files
// and links (NAME>TARGET). A file "big" exceeds all of testLimits, and "mid" only the least.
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

func makePlan(t *testing.T, dir, named, copies string) *plan {
	paths := Paths{Named: strings.Fields(named), Copies: strings.Fields(copies)}
	p, err := newPlan(dir, paths, testLimits)
	require.NoError(t, err)
	return p
}

// A write changes the original of each linked file and of no copied one. A new file beside one of
// them goes to the same side.
func TestDirectoriesAreCopiedOrLinkedWhole(t *testing.T) {
	const broker = "v/d/__cluster_metadata/lock v/d/topics/a/log.meta v/d/topics/b/big"
	for name, c := range map[string]struct{ copied, linked, links, named, copies string }{
		"small":              {copied: "a d/lock d/e/0 ../sibling/a ../.git/index"},
		"unnamed":            {copied: "a z/a d/index d/e/mid"},
		"hidden":             {copied: ".d/mid"},
		"tools":              {copied: "a", linked: "../.git/mid node_modules/big env/pyvenv.cfg env/big"},
		"git":                {copied: "../.git/mid", named: "git"},
		"named":              {copied: "d/index d/e/mid", named: "d/new/file"},
		"named by a pattern": {copied: "../../d[1]/mid", linked: "../../d1/mid", named: "../../d[*"},
		"vague patterns": {
			copied: "../../logs/mid", linked: "../../videos/big", named: "../../*s ../../v* ../../*/a",
		},
		"large file": {copied: "a", linked: "big", copies: "a"},
		"outside":    {copied: "../../o/a ../../o/b", linked: "../../p/a", named: "../../o/a"},
		"Kafka's":    {linked: "k/meta.properties k/big k.logbook/a", copies: "n.ipynb"},

		"in a small log":       {copied: "log.meta mid ../a"},
		"below a small broker": {copied: "a ../../__cluster_metadata/lock ../../topics/mid"},
		"below a stray lock":   {copied: "a lock/lock.go", linked: "big ../../lock", copies: "a"},

		"link outside":      {copied: "../../o/d/a l/a", linked: "../../o/e/big", links: "l>../../o/d"},
		"absolute link":     {copied: "e/a d/l/a", links: "d/l>$PWD/e"},
		"named link":        {copied: "../../o/mid l/mid", links: "l>../../o", named: "l"},
		"link into a store": {linked: "d/e/a d/big l/a", links: "l>d/e", copies: "n.ipynb"},
		"link from a store": {linked: "d/index ../../o/big d/l/big", links: "d/l>../../../o", copies: "n.ipynb"},
		"link into a broker": {
			linked: "../../o/__cluster_metadata/big ../../o/topics/a l/a",
			links:  "l>../../o/topics",
			copies: "n.ipynb",
		},
		"named virtual environment": {
			copied: ".venv/pyvenv.cfg .venv/bin/pip ../../data/a .venv/data/a",
			linked: "../../usr/bin/python3 ../../usr/bin/big",
			links:  ".venv/bin/python>../../../../usr/bin/python3 .venv/data>../../../data",
			named:  ".venv/bin/python",
		},
		"unnamed virtual environment": {
			linked: ".venv/pyvenv.cfg ../../usr/bin/python3 ../../usr/bin/big",
			links:  ".venv/bin/python>../../../../usr/bin/python3",
		},
		"another bin": {
			copied: "../../o/a ../../o/mid",
			links:  "d/bin/a>../../../../o/a",
			named:  "d/bin/a",
		},
		"odd links": {
			copied: "d/a d/up/d/a",
			linked: "big",
			links:  "d/up>.. d/loop>loop d/gone>none d/null>/dev/null d/e>../e e/d>../d",
			copies: "n.ipynb",
		},

		"rule":                  {copied: "v/d/big v/d/index", linked: "v/e/big", copies: "v/d/big"},
		"rule in a broker":      {copied: broker, linked: "v/e/big", copies: "v/d/topics/a"},
		"rule with a pattern":   {copied: "d1/big", linked: "e/big", copies: "d*"},
		"rule for all":          {copied: "big d/big", copies: "."},
		"rule beside a log":     {copied: "log.meta big ../d/big", copies: "../d"},
		"rule through a link":   {copied: "d/big e/f/a d/l/f/a", links: "d/l>../e", copies: "d/l/f"},
		"rule within the limit": {copied: "d/o/a d/e/mid b/mid", named: "b d", copies: "d/o"},
		"links around a rule": {
			copied: "d/o/a l/a",
			linked: "d/e/big m/big",
			links:  "l>d/o m>d/e",
			named:  "d l m",
			copies: "d/o",
		},
	} {
		t.Run(name, func(t *testing.T) {
			all := c.copied + " " + c.linked
			dir := makeModule(t, c.links+" "+all)
			f, err := newFiles(t.TempDir(), makePlan(t, dir, c.named, c.copies))
			require.NoError(t, err)
			reachesOriginal := func(file string) bool {
				require.NoError(t, os.WriteFile(f.Root+f.Dir+"/"+file, []byte(file), 0o644))
				data, _ := os.ReadFile(filepath.Join(dir, file))
				return string(data) == file
			}

			for file := range strings.FieldsSeq(all) {
				isLinked := slices.Contains(strings.Fields(c.linked), file)
				require.FileExists(t, f.Root+f.Dir+"/"+file)
				assert.Equal(t, isLinked, reachesOriginal(file), file)

				if strings.Trim(filepath.Dir(file), "./") == "" {
					isLinked = false // the notebook's directory is always a new one
				}
				assert.Equal(t, isLinked, reachesOriginal(file+".new"), file+".new")
			}
		})
	}
}

func TestPlanRefusesWhatIsTooLarge(t *testing.T) {
	for name, c := range map[string]struct{ files, named, copies, want string }{
		"file":       {files: "a big", named: "a big", want: "big"},
		"unnamed":    {files: "a ../d/big", want: "../d"},
		"in part":    {files: "d/index d/e/big", named: "d/index", want: "d"},
		"new file":   {files: "../d/big", named: "../d/new", want: "../d"},
		"total":      {files: "a/mid a/more b/mid", named: "a b", want: "a"},
		"many files": {files: "d/" + strings.Repeat("e/", 64) + "a", named: "d", want: "d"},
		"hidden":     {files: ".d/big", named: ".d", want: ".d"},
		"link":       {files: "d/a d/big l>d/a", named: "l", want: "d, l"},
		"Kafka's":    {files: "k/meta.properties k/big k.logbook/a", named: "k.logbook", want: "k"},

		"prefix":         {files: "output/big", named: "out*", want: "output"},
		"short prefix":   {files: "../../v12/big ../../videos/big", named: "../../v*", want: "../../v12"},
		"file below any": {files: "../../d/a.csv ../../d/big ../../e/big", named: "../../*/a.csv", want: "../../d"},

		"in a log":         {files: "log.meta big", want: "/.*/notes"},
		"in another store": {files: "LOCK tables/big", want: "/.*/notes"},
		"below a broker":   {files: "../../__cluster_metadata/big", want: "/.*"},

		"rule for another": {files: "d/big e/big e/o/a", named: "d e", copies: "e/o", want: "d"},
		"link past a rule": {files: "d/big d/o/a l>d", named: "l/o", copies: "d/o", want: "d, l"},
	} {
		t.Run(name, func(t *testing.T) {
			paths := Paths{Named: strings.Fields(c.named), Copies: strings.Fields(c.copies)}
			_, err := newPlan(makeModule(t, c.files), paths, testLimits)
			require.ErrorIs(t, err, errTooLarge)
			assert.Regexp(t, "with "+c.want+"(, k.logbook)?, they exceed", err.Error())
		})
	}
}

func TestFileNotes(t *testing.T) {
	dir := makeModule(t, "a d/e/a .git/a ../../o/a")
	for _, name := range []string{"/d/e/a", "/.git/a", "/../../o/a"} {
		require.NoError(t, os.Truncate(dir+name, 3<<30))
	}

	for want, paths := range map[string]Paths{
		`copies 3.0 GiB`: {Named: []string{"a"}},
		`copies 3.0 GiB, mostly d; .*test: in place$`: {Named: []string{"a", "d/new"}},
		`copies 3.0 GiB, mostly d`:                    {Copies: []string{"d", "d/e"}},
		`runs in place`:                               {InPlace: true},
	} {
		notes, err := Notes(dir, paths)
		require.NoError(t, err)
		require.Len(t, notes, 1)
		assert.Regexp(t, want, notes[0])
	}

	require.NoError(t, os.Truncate(dir+"/d/e/a", 11<<30))
	notes, err := Notes(dir, Paths{Copies: []string{"a"}})
	require.NoError(t, err)
	require.Len(t, notes, 1)
	assert.Regexp(t, `^too large to copy.* original: d; `, notes[0])
}
