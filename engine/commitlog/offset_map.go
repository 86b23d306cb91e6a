package commitlog

import (
	"crypto/sha256"
	"encoding/binary"
)

// offsetMap maps each key to its latest offset, for compaction. It is an open-addressing hash table of bounded size.
// Keys are identified by 128 bits of their SHA-256, so a slot takes 24 bytes regardless of key length.
type offsetMap struct {
	slots    []offsetSlot // the length is a power of two
	used     int
	maxSlots int
}

type offsetSlot struct {
	key  [2]uint64
	next int64 // the key's latest offset plus 1, so that 0 can mark a free slot
}

const (
	offsetSlotSize = 24
	minSlots       = 64
)

// newOffsetMap returns an empty map that uses at most the given memory, even while it grows, but has at least minSlots
// slots.
func newOffsetMap(bytes int64) *offsetMap {
	t := &offsetMap{maxSlots: minSlots}
	for int64(t.maxSlots)*offsetSlotSize*3 <= bytes { // growing holds the old table and one of twice its size
		t.maxSlots *= 2
	}
	return t
}

// findSlot returns the slot that holds key, or the free slot where it belongs.
func (t *offsetMap) findSlot(key [2]uint64) *offsetSlot {
	for at := key[0]; ; at++ {
		if s := &t.slots[at&uint64(len(t.slots)-1)]; s.next == 0 || s.key == key {
			return s
		}
	}
}

func hashKey(key []byte) [2]uint64 {
	sum := sha256.Sum256(key)
	return [2]uint64{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])}
}

// put sets the latest offset of key. It returns false if the key is new and the map is full.
func (t *offsetMap) put(key []byte, offset int64) bool {
	h := hashKey(key)
	if len(t.slots) > 0 {
		if s := t.findSlot(h); s.next > 0 {
			s.next = offset + 1
			return true
		}
	}
	if 4*(t.used+1) > 3*len(t.slots) {
		if len(t.slots) == t.maxSlots {
			return false
		}
		old := t.slots
		t.slots = make([]offsetSlot, max(minSlots, 2*len(old)))
		for _, s := range old {
			if s.next > 0 {
				*t.findSlot(s.key) = s
			}
		}
	}
	*t.findSlot(h) = offsetSlot{key: h, next: offset + 1}
	t.used++
	return true
}

// get returns the latest offset of key, or -1.
func (t *offsetMap) get(key []byte) int64 {
	if len(t.slots) == 0 {
		return -1
	}
	return t.findSlot(hashKey(key)).next - 1
}

func (t *offsetMap) clear() {
	clear(t.slots)
	t.used = 0
}
