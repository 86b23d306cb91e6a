package sandbox

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// In these tables, paths are relative to the notebook, and D is the data folder.
const layoutFiles = "out ../other/y D/t/a D/t/u/b D/o/x D/s/lock D/s/u/segment D/db D/db-wal"

var layoutLimits = copyLimits{named: 48 * minSize, partial: 24 * minSize}

var layoutPlaces = map[string]string{
	"beside": "data", "in the module": "../data", "above the module": "../../data", "symlink": "alias",
}

// What is large. A directory gets many small files, and "mid" exceeds only the smaller limit.
var layoutLarge = map[string]string{
	"nothing": "", "another folder": "../other/big", "sibling folder": "D/raw/big",
	"medium sibling": "D/raw/mid", "file beside": "D/t/big", "file above": "D/big",
	"itself": "D/t/a", "store": "D/s/u/segment", "store without lock": "D/db",
	"many in sibling": "D/raw/", "many in itself": "D/t/u/", "many elsewhere": "../other/",
	"two folders": "../other/big D/raw/big", "large and many": "../other/ D/raw/big",
}

// Each of these returns what the generator finds for one path of a cell.
var layoutKnown = map[string]func(name string) []string{
	"literal": func(name string) []string { return []string{name} },
	"Join": func(name string) []string {
		return append(strings.Split(strings.TrimLeft(name, "./"), "/"), name)
	},
	"Sprintf": func(name string) []string { return []string{name + "%s", name + "*"} },
}

type layoutCell struct {
	paths string
	run   func(v *layoutView, p []string)
}

var layoutCells = map[string]layoutCell{
	"accidental name": {"D", func(*layoutView, []string) {}},
	"read":            {"D/t/a", func(v *layoutView, p []string) { v.read(p[0]) }},
	"walk":            {"D/t", func(v *layoutView, p []string) { v.walk(p[0], false) }},
	"walk regular":    {"D/t", func(v *layoutView, p []string) { v.walk(p[0], true) }},
	"walk all":        {"D", func(v *layoutView, p []string) { v.walk(p[0], true) }},
	"append":          {"D/t/a", func(v *layoutView, p []string) { v.write(os.O_APPEND, p...) }},
	"overwrite":       {"D/t/a", func(v *layoutView, p []string) { v.write(os.O_TRUNC, p...) }},
	"create":          {"D/t/n", func(v *layoutView, p []string) { v.write(os.O_CREATE, p...) }},
	"RemoveAll":       {"D/t", func(v *layoutView, p []string) { v.ok(os.RemoveAll(p[0])) }},
	"rename": {"D/t/a moved", func(v *layoutView, p []string) {
		v.ok(os.Rename(p[0], p[1]))
		v.read(p[1])
	}},
	"store": {"D/s", func(v *layoutView, p []string) {
		v.write(os.O_APPEND, p[0]+"/lock", p[0]+"/u/segment")
	}},
	"store without lock": {"D/db", func(v *layoutView, p []string) {
		v.write(os.O_APPEND|os.O_CREATE, p[0]+"-shm", p[0]+"-wal", p[0])
	}},
	"both sides":  {"out D/t/a", func(v *layoutView, p []string) { v.write(os.O_APPEND, p...) }},
	"two folders": {"D/o/x D/t/a", func(v *layoutView, p []string) { v.write(os.O_APPEND, p...) }},
}

// A layoutView is what a cell has seen.
type layoutView struct {
	seen string
	err  error
}

func (v *layoutView) ok(err error) bool {
	v.err = errors.Join(v.err, err)
	return v.err == nil
}

func (v *layoutView) read(name string) {
	f, err := os.Open(name)
	if v.ok(err) {
		defer f.Close()
		head, _ := io.ReadAll(io.LimitReader(f, 32))
		size, _ := f.Seek(0, io.SeekEnd)
		v.seen += fmt.Sprintf("%s %d %q\n", path.Base(name), size, head)
	}
}

func (v *layoutView) write(flag int, names ...string) {
	for _, name := range names {
		f, err := os.OpenFile(name, os.O_WRONLY|flag, 0o644)
		if !v.ok(err) {
			return
		}
		_, err = f.WriteString("+")
		v.ok(errors.Join(err, f.Close()))
		v.read(name)
	}
}

func (v *layoutView) walk(top string, onlyRegular bool) {
	v.ok(filepath.WalkDir(top, func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && (e.Type().IsRegular() || !onlyRegular) {
			v.read(name)
		}
		return err
	}))
}

// A layout is a project on disk.
type layout struct {
	*testing.T
	top, data, large string
	initial          string
}

func (l *layout) dir() string               { return l.top + "/home/module/notes" }
func (l *layout) expand(name string) string { return strings.ReplaceAll(name, "D", l.data) }

func (l *layout) originals() string {
	var v layoutView
	v.walk(l.top+"/home", true)
	require.NoError(l, v.err)
	return v.seen
}

func (l *layout) reset() {
	require.NoError(l, os.RemoveAll(l.top+"/home"))
	require.NoError(l, os.MkdirAll(l.dir(), 0o755))
	if l.data == "alias" {
		require.NoError(l, os.MkdirAll(l.top+"/home/disk/data", 0o755))
		require.NoError(l, os.Symlink("../../disk/data", l.dir()+"/alias"))
	}
	create := func(file string, size int64) {
		name := filepath.Join(l.dir(), l.expand(file))
		require.NoError(l, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(l, os.WriteFile(name, []byte(file), 0o644))
		require.NoError(l, os.Truncate(name, size))
	}
	for file := range strings.FieldsSeq("../go.mod " + layoutFiles) {
		create(file, 16)
	}
	for large := range strings.FieldsSeq(l.large) {
		switch {
		case strings.HasSuffix(large, "/"):
			for i := range layoutLimits.named / minSize {
				create(fmt.Sprint(large, i), 16)
			}
		case strings.HasSuffix(large, "mid"):
			create(large, layoutLimits.partial)
		default:
			create(large, 3*layoutLimits.named)
		}
	}
	l.initial = l.originals()
}

// run returns what a cell sees in dir.
func (l *layout) run(c layoutCell, dir string) (v layoutView) {
	var names []string
	for name := range strings.FieldsSeq(l.expand(c.paths)) {
		names = append(names, dir+"/"+name)
	}
	c.run(&v, names)
	return v
}

// check compares a cell's runs in a test with a run on the originals.
func (l *layout) check(action string, c layoutCell) {
	want := l.run(c, l.dir())
	require.NoError(l, want.err)
	if l.originals() != l.initial {
		l.reset()
	}

	root := l.top + "/copy"
	tooLarge := l.large != "" && !strings.HasSuffix(l.large, "mid")
	for known, find := range layoutKnown {
		name := action + ", " + known
		var paths Paths
		for file := range strings.FieldsSeq(l.expand(c.paths)) {
			paths.Named = append(paths.Named, find(file)...)
		}

		f, err := prepareWithin(root, l.dir(), paths, layoutLimits)
		if tooLarge {
			require.ErrorIs(l, err, errTooLarge, name)
			if strings.Contains(l.large, "D") {
				require.ErrorContains(l, err, l.data, name)
			}
			require.NoDirExists(l, root, name)

			paths.Copies = []string{l.data}
			f, err = prepareWithin(root, l.dir(), paths, layoutLimits)
		}
		require.NoError(l, err, name)

		assert.Equal(l, want, l.run(c, f.Root+f.Dir), name)
		require.Equal(l, l.initial, l.originals(), name)
		require.NoError(l, os.RemoveAll(root))
	}
}

func TestLayouts(t *testing.T) {
	testLayouts(t, "nothing", "medium sibling", "store", "two folders")
}

// testLayouts checks that for a path that a cell names, the cell sees what it would in the kernel
// and no original changes, or the test refuses. The layouts take the places in turn.
func testLayouts(t *testing.T, layouts ...string) {
	places := slices.Sorted(maps.Keys(layoutPlaces))
	for i, large := range layouts {
		require.Contains(t, layoutLarge, large)
		place := places[i%len(places)]
		t.Run(place+","+large, func(t *testing.T) {
			t.Parallel()
			l := &layout{T: t, top: t.TempDir(), data: layoutPlaces[place], large: layoutLarge[large]}
			l.reset()
			for action, c := range layoutCells {
				l.check(action, c)
			}
		})
	}
}
