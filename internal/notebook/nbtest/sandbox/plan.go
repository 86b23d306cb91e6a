package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A plan says which files a run copies. It decides for each entry of the notebook's
// directory, and of the directories above it, as a whole: a log with a copied lock and a linked
// segment would have two writers.
//
// Its paths are those of the originals, and lead through no symbolic link.
type plan struct {
	Dir  string // of the notebook
	base string // Dir, or the parent of the outermost data directory that contains Dir

	omitted  []string
	entries  map[string]usage // those that are copied if they fit
	copied   map[string]fs.FileMode
	bytes    map[string]int64 // of each tree that is copied
	isLarge  bool             // the copy exceeds largeCopy, even without the directories of tools
	hasParts bool             // "test: copy" leaves out some of what would be copied without it
}

// Paths are patterns relative to the notebook, in which only * is special.
type Paths struct {
	Named   []string // from the strings in the cells, so most match no file
	Copies  []string // from the rule "test: copy"
	InPlace bool     // from the rule "test: in place"

	MayMove bool     // a cell may move a file into the copy
	Moved   []string // absolute patterns for files that a cell does move there

	Omitted []string // absolute paths, without symbolic links, that are neither copied nor linked
}

// newPlan fails with errTooLarge if the module and what the cells name exceed
// their limit.
func newPlan(
	dir string, paths Paths, limits copyLimits,
) (*plan, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}
	p := &plan{
		Dir:     dir,
		base:    dir,
		omitted: paths.Omitted,
		entries: map[string]usage{},
		copied:  map[string]fs.FileMode{},
		bytes:   map[string]int64{},
	}
	if paths.InPlace {
		return p, nil
	}

	p.findEntries(slices.Concat(paths.Named, paths.Copies))
	required := p.findRequired(paths.Copies)
	p.add(required, math.MaxInt64)

	var named, partial, unlisted, possible, others []string
	for _, name := range slices.Sorted(maps.Keys(p.entries)) {
		switch use := p.entries[name]; {
		case use == useUnnamed:
			others = append(others, name)
		case use == usePossible:
			possible = append(possible, name)
		case use == useInModule && len(paths.Copies) > 0:
			unlisted = append(unlisted, name)
		case p.isCopiedInPart(name, required):
			partial = append(partial, name)
		default:
			named = append(named, name)
		}
	}

	if tooLarge := p.add(named, limits.named); tooLarge != nil {
		return nil, fmt.Errorf("%w: with %s, they exceed %s or %d files; %s",
			errTooLarge, p.list(tooLarge), formatSize(limits.named),
			limits.named/minSize, waysOut)
	}
	p.add(partial, limits.partial)
	p.add(unlisted, limits.partial)
	p.add(possible, limits.possible)
	p.hasParts = partial != nil || unlisted != nil
	p.isLarge = p.totalBytes() > largeCopy

	p.add(others, limits.others)
	return p, nil
}

// findRequired returns the trees that the patterns of "test: copy" select.
func (p *plan) findRequired(patterns []string) (required []string) {
	for _, pattern := range patterns {
		names := Glob(p.Dir, pattern)
		if names == nil {
			names = []string{filepath.Join(p.Dir, pattern)} // a cell may create it
		}
		for _, name := range names {
			required = append(required, p.enclose(name))
		}
	}
	if required != nil && p.base != p.Dir {
		required = append(required, p.enclose(p.Dir)) // or the cells would start in the original
	}
	return required
}

// isCopiedInPart reports whether some of the required trees are parts of an entry. The rest of it
// may then be linked, and so may a symbolic link into it, unless that would bypass a part's copy.
func (p *plan) isCopiedInPart(entry string, required []string) bool {
	hasPart := func(dir string) bool {
		isBelow := func(part string) bool { return containsPath(dir, part) }
		return !p.isCopied(dir) && slices.ContainsFunc(required, isBelow)
	}

	target, err := filepath.EvalSymlinks(entry)
	if err != nil || target == entry {
		return hasPart(entry)
	}
	return hasPart(p.treeOf(target)) && !hasPart(target)
}

// findEntries sets base and entries. Above the module, only the named entries count.
func (p *plan) findEntries(patterns []string) {
	dirs := ancestors(p.Dir)
	module := slices.IndexFunc(dirs, func(dir string) bool { return hasFile(dir, "go.mod") })
	module = max(module, 0)
	for i, dir := range dirs {
		// A stray lock in a directory such as /tmp says nothing about the module.
		if hasLog(dir) || (i <= module && hasLock(dir)) {
			p.base = filepath.Dir(dir)
		}
	}

	for i, dir := range dirs {
		if !p.isAbove(dir) {
			continue
		}
		list, _ := os.ReadDir(dir) // one above the module may be unreadable
		uses := findUses(dir, p.Dir, patterns)
		for _, e := range list {
			name := filepath.Join(dir, e.Name())
			if slices.Contains(dirs, name) {
				uses[name] = useNamed
			}
			runsGit := e.Name() == ".git" && slices.Contains(patterns, "git")
			if i <= module && (runsGit || !isForTools(name)) {
				uses[name] = max(uses[name], useInModule)
			}
			if !p.isAbove(name) && !slices.Contains(p.omitted, name) && (uses[name] != useUnnamed || i <= module) {
				p.entries[name] = uses[name]
			}
		}
	}
}

// isAbove reports whether name is base or a directory above it, which are not copied as a whole.
func (p *plan) isAbove(name string) bool { return containsPath(name, p.base) }

func (p *plan) isCopied(name string) bool {
	_, ok := p.copied[name]
	return ok
}

// enclose returns the least that can be copied for name without splitting a store: the outermost
// data directory that it is in, or else the directory of a file.
func (p *plan) enclose(name string) string {
	whole := name
	for ; !p.isAbove(name) && name != filepath.Dir(name); name = filepath.Dir(name) {
		info, err := os.Lstat(name)
		isDir := err == nil && info.IsDir()
		switch {
		case !isDir && !p.isAbove(filepath.Dir(name)):
			whole = filepath.Dir(name)
		case !isDir || hasLog(name) || hasLock(name):
			whole = name
		}
	}
	return whole
}

// A fileTree is a file, or a directory with everything below it.
type fileTree struct {
	files map[string]fs.FileInfo
	size  int64    // what it counts for in a limit
	needs []string // the trees that must be copied with it
}

// add plans the copies of as many of the names as fit within limit, smallest first. It returns the
// others, each with the largest tree that it needs.
func (p *plan) add(names []string, limit int64) (tooLarge []string) {
	trees := map[string]*fileTree{}
	gather := func(name string) (group map[string]*fileTree, size int64) {
		group = map[string]*fileTree{}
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
			bySize := func(a, b string) int { return cmp.Compare(group[a].size, group[b].size) }
			largest := slices.MaxFunc(slices.Sorted(maps.Keys(group)), bySize)
			tooLarge = append(tooLarge, name, largest)
			continue
		}

		limit -= size
		for top, tree := range group {
			for file, info := range tree.files {
				if !p.isCopied(file) { // trees may overlap
					p.bytes[top] += info.Size()
				}
				p.copied[file] = info.Mode()
			}
		}
	}
	return tooLarge
}

// scan lists what is not yet planned of a tree. It stops once the size exceeds limit.
func (p *plan) scan(top string, limit int64) *fileTree {
	tree := &fileTree{files: map[string]fs.FileInfo{}}
	_ = filepath.Walk(top, func(name string, info fs.FileInfo, _ error) error {
		switch {
		case tree.size > limit:
			return fs.SkipAll
		case info == nil || p.isCopied(name): // another program may have removed it
			return nil
		case slices.Contains(p.omitted, name) && info.IsDir():
			return fs.SkipDir
		case slices.Contains(p.omitted, name):
			return nil
		}

		tree.files[name] = info
		tree.size += max(info.Size(), minSize)
		if info.Mode()&fs.ModeSymlink != 0 {
			p.follow(tree, top, name)
		}
		return nil
	})

	// A broker that serves Kafka's directory DIR keeps its own metadata in DIR.logbook.
	if kafka := strings.TrimSuffix(top, ".logbook"); hasFile(kafka, "meta.properties") {
		tree.needs = append(tree.needs, kafka, kafka+".logbook")
	}
	return tree
}

// follow makes the tree at top need the target of one of its symbolic links.
func (p *plan) follow(tree *fileTree, top, link string) {
	target, err := filepath.EvalSymlinks(link)
	if err != nil || p.isAbove(target) || containsPath(top, target) {
		return
	}
	if info, err := os.Stat(target); err != nil || (!info.IsDir() && !info.Mode().IsRegular()) {
		return
	}
	if p.entries[top] >= useInModule && isPython(link) {
		return // its target would bring all of the system's programs
	}
	tree.needs = append(tree.needs, p.treeOf(target))
}

// isForTools reports whether dir belongs to a tool. It is often large, and cells leave it
// alone.
func isForTools(dir string) bool {
	return slices.Contains([]string{".git", ".build", "node_modules"}, filepath.Base(dir)) ||
		hasFile(dir, "pyvenv.cfg")
}

// isPython reports whether name is a program of a Python virtual environment.
func isPython(name string) bool {
	bin := filepath.Dir(name)
	return filepath.Base(bin) == "bin" && hasFile(filepath.Dir(bin), "pyvenv.cfg")
}

// treeOf returns the tree that is copied for the target of a symbolic link.
func (p *plan) treeOf(target string) string {
	for _, name := range ancestors(target) {
		if _, isEntry := p.entries[name]; isEntry {
			return name
		}
	}
	return p.enclose(target)
}

// Links returns the entries that did not fit. It leaves out the directories of tools, unless the
// cells name them.
func (p *plan) Links() (names []string) {
	for name, use := range p.entries {
		_, err := os.Lstat(name)
		if err == nil && !p.isCopied(name) && use != useUnnamed {
			names = append(names, name)
		}
	}
	return names
}

// describeLinks names the links, or returns "".
func (p *plan) describeLinks() string {
	names := p.Links()
	if names == nil {
		return ""
	}
	return "too large to copy, so the test links to the original: " + p.list(names) +
		"; if a cell changes or walks one, add this line to it: // test: copy PATH"
}

func (p *plan) totalBytes() (total int64) {
	for _, n := range p.bytes {
		total += n
	}
	return total
}

// describeCopy gives the size of the copy, and the trees that account for most of it.
func (p *plan) describeCopy() string {
	var most int64
	for _, n := range p.bytes {
		most = max(most, n)
	}

	var names []string
	for name, n := range p.bytes {
		if n >= most/10 {
			names = append(names, name)
		}
	}
	return formatSize(p.totalBytes()) + ", mostly " + p.list(names)
}

// Notes returns what the user should know about the files of the test of a notebook in
// dir, as they are now.
func Notes(dir string, paths Paths) (notes []string, err error) {
	p, err := newPlan(dir, paths, defaultLimits)
	switch {
	case errors.Is(err, errTooLarge):
		return []string{"its test will not start: " + err.Error()}, nil
	case err != nil:
		return nil, err
	case paths.InPlace:
		return []string{"its test runs in place, so the cells change the original files"}, nil
	}

	if p.isLarge {
		notes = append(notes, "each run of its test copies "+p.describeCopy()+
			"; to let the cells use and change the originals, add this line to one: // test: in place")
	}
	if links := p.describeLinks(); links != "" {
		notes = append(notes, links)
	}
	return notes, nil
}

// list formats some files for a message. A directory stands for the files in it.
func (p *plan) list(names []string) string {
	const limit = 10
	var short []string
	for _, name := range slices.Sorted(slices.Values(names)) {
		if !containsPath(name, p.Dir) { // "." and ".." would be hard to see
			name, _ = filepath.Rel(p.Dir, name) // both are absolute
		}
		contains := func(dir string) bool { return containsPath(dir, name) }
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

// hasLog reports whether dir is a log, or the data directory of Logbook or Kafka.
func hasLog(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, "__cluster_metadata"))
	return err == nil || hasFile(dir, "log.meta", "meta.properties")
}

func hasLock(dir string) bool { return hasFile(dir, "lock", "LOCK", ".lock") }

// hasFile reports whether dir has a regular file with one of the names.
func hasFile(dir string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		info, err := os.Stat(filepath.Join(dir, name))
		return err == nil && info.Mode().IsRegular()
	})
}
