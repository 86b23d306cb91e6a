package runner

import (
	"cmp"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// notebookLimits bounds the bytes that are copied. What the cells name has a limit of its own, so
// that other files cannot displace it.
type notebookLimits struct{ named, others int64 }

var notebookDefaultLimits = notebookLimits{named: 1 << 30, others: 256 << 20}

// notebookMinSize is the least that a file counts for, so that the limits also bound their number.
const notebookMinSize = 16 << 10

// A notebookPlan says which files a run copies. It decides for each entry of the notebook's
// directory, and of the directories above it, as a whole: a log with a copied lock and a linked
// segment would have two writers.
//
// Its paths are those of the originals, and lead through no symbolic link.
type notebookPlan struct {
	dir     string          // of the notebook
	base    string          // dir, or the parent of the outermost data directory that contains dir
	entries map[string]bool // those that are copied if they fit; true if the cells name them
	copied  map[string]fs.FileMode
}

// NotebookPaths are patterns relative to the notebook, in which only * is special.
type NotebookPaths struct {
	Named  []string // from the strings in the cells, so most match no file
	Copies []string // from the rule "test: copy"
}

func newNotebookPlan(
	dir string, paths NotebookPaths, limits notebookLimits,
) (*notebookPlan, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}
	p := &notebookPlan{
		dir:     dir,
		base:    dir,
		entries: map[string]bool{},
		copied:  map[string]fs.FileMode{},
	}
	p.findEntries(slices.Concat(paths.Named, paths.Copies))

	var required, named, others []string
	for _, pattern := range paths.Copies {
		names := notebookGlob(dir, pattern)
		if names == nil {
			names = []string{filepath.Join(dir, pattern)} // a cell may create it
		}
		for _, name := range names {
			required = append(required, p.enclose(name))
		}
	}
	if required != nil && p.base != dir {
		required = append(required, p.enclose(dir)) // cells that run in place would see no copy
	}
	for _, name := range slices.Sorted(maps.Keys(p.entries)) {
		if p.entries[name] {
			named = append(named, name)
		} else {
			others = append(others, name)
		}
	}

	p.add(required, math.MaxInt64)
	p.add(named, limits.named)
	p.add(others, limits.others)
	return p, nil
}

// findEntries sets base and entries. Above the module, only the named entries count.
func (p *notebookPlan) findEntries(patterns []string) {
	dirs := notebookAncestors(p.dir)
	module := slices.IndexFunc(dirs, func(dir string) bool { return notebookHas(dir, "go.mod") })
	module = max(module, 0)
	for i, dir := range dirs {
		// A stray lock in a directory such as /tmp says nothing about the module.
		if notebookHasLog(dir) || (i <= module && notebookHasLock(dir)) {
			p.base = filepath.Dir(dir)
		}
	}

	for i, dir := range dirs {
		if !p.isAbove(dir) {
			continue
		}
		list, _ := os.ReadDir(dir) // one above the module may be unreadable
		named := p.namedIn(dir, patterns)
		for _, e := range list {
			name := filepath.Join(dir, e.Name())
			isNamed := named[name] || slices.Contains(dirs, name)
			if !p.isAbove(name) && (isNamed || i <= module) {
				p.entries[name] = isNamed
			}
		}
	}
}

// namedIn returns the entries of dir that the patterns match, or lead through.
func (p *notebookPlan) namedIn(dir string, patterns []string) map[string]bool {
	named := map[string]bool{}
	for _, pattern := range patterns {
		below, _ := filepath.Rel(dir, filepath.Join(p.dir, pattern)) // both are absolute
		first, _, _ := strings.Cut(filepath.ToSlash(below), "/")
		for _, name := range notebookGlob(dir, first) {
			named[name] = true
		}
	}
	return named
}

// isAbove reports whether name is base or a directory above it, which are not copied as a whole.
func (p *notebookPlan) isAbove(name string) bool { return notebookContains(name, p.base) }

func (p *notebookPlan) isCopied(name string) bool {
	_, ok := p.copied[name]
	return ok
}

// enclose returns the least that can be copied for name without splitting a store: the outermost
// data directory that it is in, or else the directory of a file.
func (p *notebookPlan) enclose(name string) string {
	whole := name
	for ; !p.isAbove(name) && name != filepath.Dir(name); name = filepath.Dir(name) {
		info, err := os.Lstat(name)
		isDir := err == nil && info.IsDir()
		switch {
		case !isDir && !p.isAbove(filepath.Dir(name)):
			whole = filepath.Dir(name)
		case !isDir || notebookHasLog(name) || notebookHasLock(name):
			whole = name
		}
	}
	return whole
}

// A notebookTree is a file, or a directory with everything below it.
type notebookTree struct {
	files map[string]fs.FileMode
	size  int64
	needs []string // the trees that must be copied with it
}

// add plans the copies of as many of the names as fit within limit, smallest first.
func (p *notebookPlan) add(names []string, limit int64) {
	trees := map[string]*notebookTree{}
	gather := func(name string) (group map[string]*notebookTree, size int64) {
		group = map[string]*notebookTree{}
		for queue := []string{name}; len(queue) > 0 && size <= limit; queue = queue[1:] {
			next := queue[0]
			if group[next] != nil || p.isCopied(next) {
				continue
			}
			if trees[next] == nil {
				trees[next] = p.scan(next, limit)
			}
			group[next] = trees[next]
			size += trees[next].size
			queue = append(queue, trees[next].needs...)
		}
		return group, size
	}

	sizes := map[string]int64{}
	for _, name := range names {
		_, sizes[name] = gather(name)
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(sizes[a], sizes[b]) })

	for _, name := range names {
		group, size := gather(name)
		if size > limit {
			continue
		}
		limit -= size
		for _, tree := range group {
			maps.Copy(p.copied, tree.files)
		}
	}
}

// scan lists what is not yet planned of a tree. It stops once the size exceeds limit.
func (p *notebookPlan) scan(top string, limit int64) *notebookTree {
	tree := &notebookTree{files: map[string]fs.FileMode{}}
	_ = filepath.Walk(top, func(name string, info fs.FileInfo, _ error) error {
		switch {
		case tree.size > limit:
			return fs.SkipAll
		case info == nil || p.isCopied(name): // another program may have removed it
			return nil
		}

		tree.files[name] = info.Mode()
		tree.size += max(info.Size(), notebookMinSize)
		if info.Mode()&fs.ModeSymlink != 0 {
			p.follow(tree, top, name)
		}
		return nil
	})

	// A broker that serves Kafka's directory DIR keeps its own metadata in DIR.logbook.
	if kafka := strings.TrimSuffix(top, ".logbook"); notebookHas(kafka, "meta.properties") {
		tree.needs = append(tree.needs, kafka, kafka+".logbook")
	}
	return tree
}

// follow makes the tree at top need the target of one of its symbolic links.
func (p *notebookPlan) follow(tree *notebookTree, top, link string) {
	target, err := filepath.EvalSymlinks(link)
	if err != nil || p.isAbove(target) || notebookContains(top, target) {
		return
	}
	if info, err := os.Stat(target); err != nil || (!info.IsDir() && !info.Mode().IsRegular()) {
		return
	}

	for _, name := range notebookAncestors(target) {
		if _, isEntry := p.entries[name]; isEntry {
			tree.needs = append(tree.needs, name)
			return
		}
	}
	tree.needs = append(tree.needs, p.enclose(target))
}

// links returns the entries that did not fit. It leaves out hidden ones, such as .git, unless the
// cells name them.
func (p *notebookPlan) links() (names []string) {
	for name, isNamed := range p.entries {
		_, err := os.Lstat(name)
		if err == nil && !p.isCopied(name) && (isNamed || filepath.Base(name)[0] != '.') {
			names = append(names, name)
		}
	}
	return names
}

// describeLinks names the links, or returns "".
func (p *notebookPlan) describeLinks() string {
	names := p.links()
	if names == nil {
		return ""
	}
	return "too large to copy, so the test links to the original: " + p.list(names) +
		"; if a cell changes or walks one, add this line to it: // test: copy PATH"
}

// NotebookLinks describes what the test of a notebook in dir would not copy, or returns "".
func NotebookLinks(dir string, paths NotebookPaths) (string, error) {
	p, err := newNotebookPlan(dir, paths, notebookDefaultLimits)
	if err != nil {
		return "", err
	}
	return p.describeLinks(), nil
}

// list formats some files for a message. A directory stands for the files in it.
func (p *notebookPlan) list(names []string) string {
	const limit = 10
	var short []string
	for _, name := range slices.Sorted(slices.Values(names)) {
		name, _ = filepath.Rel(p.dir, name) // both are absolute
		contains := func(dir string) bool { return notebookContains(dir, name) }
		if slices.ContainsFunc(short, contains) {
			continue
		}
		if len(short) == limit {
			return strings.Join(short, ", ") + " and more"
		}
		short = append(short, name)
	}
	return strings.Join(short, ", ")
}

// notebookHasLog reports whether dir is a log, or the data directory of Logbook or Kafka.
func notebookHasLog(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, "__cluster_metadata"))
	return err == nil || notebookHas(dir, "log.meta", "meta.properties")
}

func notebookHasLock(dir string) bool { return notebookHas(dir, "lock", "LOCK", ".lock") }

// notebookHas reports whether dir has a regular file with one of the names.
func notebookHas(dir string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		info, err := os.Stat(filepath.Join(dir, name))
		return err == nil && info.Mode().IsRegular()
	})
}

// notebookGlob returns the matches of a pattern that is relative to dir. Only * is special, and
// only in the pattern.
func notebookGlob(dir, pattern string) []string {
	literal := strings.NewReplacer(`\`, `\\`, "[", `\[`, "?", `\?`)
	pattern = filepath.ToSlash(filepath.Clean(pattern))
	for strings.HasPrefix(pattern, "../") {
		dir = filepath.Dir(dir)
		pattern = pattern[len("../"):]
	}

	names, _ := fs.Glob(os.DirFS(dir), literal.Replace(pattern)) // the pattern is valid
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names
}

// notebookAncestors returns name and the directories above it, nearest first.
func notebookAncestors(name string) []string {
	names := []string{name}
	for name != filepath.Dir(name) {
		name = filepath.Dir(name)
		names = append(names, name)
	}
	return names
}

func notebookContains(dir, name string) bool {
	below, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(below)
}
