package vfs

import (
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
)

// Crash is a state in which a crash may leave the disk.
type Crash struct {
	FS   *Mem
	What string // which unsynced changes reached the disk
}

// maxReorderedBlocks limits how many dirty blocks of a file are independently kept or lost.
const maxReorderedBlocks = 8

// Crashes enumerates the disk states that a power failure at this moment could leave. Each file and directory has an
// independent outcome:
//
//   - A file keeps any prefix of its unsynced writes and truncations, with the last write torn at any byte. Or it has
//     its final size and any subset of up to 8 dirty blocks; a lost block has its old content, or zeros if the file
//     grew.
//   - A directory keeps any subset of its unsynced creations, renames and removals. A lost directory takes its
//     contents with it.
//
// The two extreme states are that nothing persisted and that everything did. If limit is 0, Crashes yields every
// combination if there are few, and otherwise every state that differs from an extreme in at most one file or
// directory. If limit is positive, it yields up to limit states: the two extremes first, then states drawn with rng.
func (m *Mem) Crashes(limit int, rng *rand.Rand) iter.Seq[Crash] {
	m = m.Kill() // states are built on demand, so they come from a copy that nothing else changes
	dims := m.crashDimensions()
	extremes := [2][]int{make([]int, len(dims)), make([]int, len(dims))}
	total := 1
	for i, d := range dims {
		extremes[1][i] = 1 // d.options[1] keeps all unsynced changes
		total = min(total*len(d.options), 1<<30)
	}
	return func(yield func(Crash) bool) {
		emit := func(pick []int) bool { return yield(m.buildCrash(dims, pick)) }
		switch {
		case total <= max(limit, maxExhaustiveStates) && (limit == 0 || total <= limit):
			emitAll(dims, emit)
		case limit == 0:
			emitNearExtremes(dims, extremes, emit)
		default:
			emitSample(dims, extremes, limit, rng, emit)
		}
	}
}

// maxExhaustiveStates is the largest number of crash states that is enumerated in full.
const maxExhaustiveStates = 4096

func emitAll(dims []dimension, emit func([]int) bool) {
	pick := make([]int, len(dims))
	for emit(pick) {
		i := 0
		for ; i < len(dims); i++ {
			pick[i]++
			if pick[i] < len(dims[i].options) {
				break
			}
			pick[i] = 0
		}
		if i == len(dims) {
			return
		}
	}
}

func emitNearExtremes(dims []dimension, extremes [2][]int, emit func([]int) bool) {
	for c, extreme := range extremes {
		if !emit(extreme) {
			return
		}
		for i, d := range dims {
			for o := range d.options {
				if o == c {
					continue // this crash state has already been yielded
				}
				pick := slices.Clone(extreme)
				pick[i] = o
				if !emit(pick) {
					return
				}
			}
		}
	}
}

func emitSample(dims []dimension, extremes [2][]int, limit int, rng *rand.Rand, emit func([]int) bool) {
	seen := map[string]bool{}
	for try := 0; len(seen) < limit && try < 4*limit; try++ {
		pick := slices.Clone(extremes[try%2])
		switch {
		case try < 2:
		case try%4 < 2: // choose a random crash outcome for just one file or directory
			i := rng.IntN(len(dims))
			pick[i] = rng.IntN(len(dims[i].options))
		default:
			for i := range pick {
				pick[i] = rng.IntN(len(dims[i].options))
			}
		}
		key := fmt.Sprint(pick)
		if seen[key] {
			continue
		}
		seen[key] = true
		if !emit(pick) {
			return
		}
	}
}

// dimension lists the states in which a crash may leave one file or directory. options[0] loses all unsynced changes,
// and options[1] keeps them all.
type dimension struct {
	node    *inode
	dir     string
	options []crashOutcome
}

type crashOutcome struct {
	label string
	data  content        // file content
	build func() content // builds the file content lazily, if set
	ops   []dirOp        // directory operations that persisted
}

func (m *Mem) crashDimensions() []dimension {
	block := m.BlockSize
	if block == 0 {
		block = 4096
	}
	var dims []dimension
	seen := map[*inode]bool{}
	file := func(name string, n *inode) {
		if n != nil && !seen[n] && len(n.pending) > 0 {
			seen[n] = true
			dims = append(dims, dimension{node: n, options: fileOptions(name, n, block)})
		}
	}
	var paths []string
	for path := range m.dirs {
		paths = append(paths, path)
	}
	slices.Sort(paths)
	for _, path := range paths {
		d := m.dirs[path]
		if len(d.pending) > 0 {
			dims = append(dims, dimension{dir: path, options: dirOptions(path, d.pending)})
		}
		var names []string
		for name := range d.current {
			names = append(names, name)
		}
		for name := range d.durable {
			names = append(names, name)
		}
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			file(name, d.durable[name])
			file(name, d.current[name])
		}
		for _, op := range d.pending {
			file(op.name, op.node)
		}
	}
	return dims
}

func dirOptions(path string, ops []dirOp) []crashOutcome {
	// Each subset of the unsynced directory operations is a crash state, so consider only the first 10 operations and
	// treat the rest as lost. The commit log never leaves more than 10 unsynced.
	if len(ops) > 10 {
		ops = ops[:10]
	}
	all := 1<<len(ops) - 1
	out := []crashOutcome{{label: filepath.Base(path) + ": no names"}, {label: filepath.Base(path) + ": all names", ops: ops}}
	for mask := 1; mask < all; mask++ {
		var kept []dirOp
		var names []string
		for i, op := range ops {
			if mask&(1<<i) != 0 {
				kept = append(kept, op)
				names = append(names, op.name)
			}
		}
		out = append(out, crashOutcome{label: filepath.Base(path) + ": names " + strings.Join(names, ", "), ops: kept})
	}
	return out
}

func fileOptions(name string, n *inode, block int) []crashOutcome {
	out := []crashOutcome{
		{label: name + ": old", data: n.durable},
		{label: name + ": new", data: n.current},
	}
	add := func(what string, make func() content) {
		out = append(out, crashOutcome{label: name + ": " + what, build: make})
	}
	upTo := func(k int) content {
		b := n.durable.clone()
		for _, op := range n.pending[:k] {
			b = op.apply(b)
		}
		return b
	}
	// Simulate torn writes only for the last six unsynced writes, because a rarely fsynced file can have very many.
	for k := max(0, len(n.pending)-6); k < len(n.pending); k++ {
		if k > 0 {
			add(fmt.Sprintf("first %d writes", k), func() content { return upTo(k) })
		}
		for cut := 1; cut < len(n.pending[k].data); cut++ {
			op := n.pending[k]
			op.data = op.data[:cut]
			add(fmt.Sprintf("first %d writes and %d bytes", k, cut), func() content { return op.apply(upTo(k)) })
		}
	}
	blocks := dirtyBlocks(n, block)
	final := n.current.size
	for mask := range 1 << len(blocks) {
		add(fmt.Sprintf("blocks %0*b kept", len(blocks), mask), func() content {
			b := dataOp{at: final}.apply(n.durable.clone())
			for i, at := range blocks {
				if mask&(1<<i) != 0 {
					end := min(at+int64(block), final)
					b = dataOp{at: at, data: n.current.bytes(at, end)}.apply(b)
				}
			}
			return b
		})
	}
	return out
}

// dirtyBlocks returns the positions of the last maxReorderedBlocks blocks that unsynced writes touched.
func dirtyBlocks(n *inode, block int) []int64 {
	set := map[int64]bool{}
	for _, op := range n.pending {
		for at := op.at / int64(block) * int64(block); at < op.at+int64(len(op.data)); at += int64(block) {
			if at < n.current.size {
				set[at] = true
			}
		}
	}
	var out []int64
	for at := range set {
		out = append(out, at)
	}
	slices.Sort(out)
	return out[max(0, len(out)-maxReorderedBlocks):]
}

func (m *Mem) buildCrash(dims []dimension, pick []int) Crash {
	contents := map[*inode]content{}
	names := map[string][]dirOp{}
	var what []string
	for i, d := range dims {
		o := d.options[pick[i]]
		what = append(what, o.label)
		switch {
		case d.node == nil:
			names[d.dir] = o.ops
		case o.build != nil:
			contents[d.node] = o.build()
		default:
			contents[d.node] = o.data
		}
	}
	c := NewMem()
	c.BlockSize, c.FoldCase = m.BlockSize, m.FoldCase
	for path, d := range m.dirs {
		nd := &memDir{current: map[string]*inode{}, durable: map[string]*inode{}}
		c.dirs[path] = nd
		kept := make(map[string]*inode, len(d.durable))
		maps.Copy(kept, d.durable)
		for _, op := range names[path] {
			op.apply(kept)
		}
		for name, node := range kept {
			data, ok := contents[node]
			if !ok {
				data = node.durable
			}
			n := &inode{dir: node.dir, current: data.clone(), durable: data.clone()}
			nd.current[name], nd.durable[name] = n, n
		}
	}
	for path := range c.dirs {
		if !c.isReachable(path) {
			delete(c.dirs, path)
		}
	}
	// A removed directory reappears if its removal did not reach the disk. Restore it as an empty directory.
	for path, d := range maps.Clone(c.dirs) {
		for name, n := range d.current {
			if below := filepath.Join(path, name); n.dir && c.dirs[below] == nil {
				c.dirs[below] = &memDir{current: map[string]*inode{}, durable: map[string]*inode{}}
			}
		}
	}
	return Crash{FS: c, What: strings.Join(what, "; ")}
}

// isReachable reports whether dir and all its ancestors have directory entries.
func (m *Mem) isReachable(dir string) bool {
	for parent := filepath.Dir(dir); parent != dir; dir, parent = parent, filepath.Dir(parent) {
		d := m.dirs[parent]
		if d == nil || d.current[filepath.Base(dir)] == nil {
			return false
		}
	}
	return true
}
