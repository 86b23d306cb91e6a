package sim

import (
	"math"

	"logbook/engine/vfs"
)

// A flip is a bit that the swarm has corrupted in a segment.
type flip struct {
	dir, name string
	at        int
	was       byte
}

func (f flip) corrupted() byte { return f.was ^ 1<<(f.at%8) }

// undoFlipsInTornTails restores the bits that a starting broker would take for a torn write. A flip
// can come to that after it was made, when a crash follows it or loses the sync mark. After a
// cluster restart the replica may lead alone, and the guarantees assume that it has no such damage.
func (b *broker) undoFlipsInTornTails() {
	seen := map[string]bool{}
	for _, first := range b.flips {
		dir := first.dir
		if seen[dir] {
			continue
		}
		seen[dir] = true

		end := b.recoverableEnd(dir)
		var undone []flip
		for _, f := range b.flips {
			if f.dir == dir && b.replaceByte(f, f.corrupted(), f.was) {
				undone = append(undone, f)
			}
		}

		if end >= 0 && b.recoverableEnd(dir) > end {
			b.w.tracef("the corruption in %s on broker %d is undone", dir, b.id)
			continue
		}
		for _, f := range undone {
			b.replaceByte(f, f.was, f.corrupted())
		}
	}
}

// replaceByte changes the byte of a flip, and reports whether it had the value from.
func (b *broker) replaceByte(f flip, from, to byte) bool {
	data, err := vfs.ReadFile(b.disk, f.name, math.MaxInt32)
	if err != nil || f.at >= len(data) || data[f.at] != from {
		return false
	}

	b.disk.Edit(f.name, func(data []byte) []byte {
		data[f.at] = to
		return data
	})
	return true
}
