package grade

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/record"
)

// salvageBy returns an answer that advances by skip(rest) bytes wherever there is no intact frame.
func salvageBy(skip func(rest []byte) int) func([]byte) []record.Frame {
	return func(file []byte) (kept []record.Frame) {
		for at := 0; at < len(file); {
			frame, err := record.V2.Parse(file[at:])
			if err != nil {
				at += skip(file[at:])
				continue
			}
			kept = append(kept, frame)
			at += len(frame.Bytes)
		}
		return kept
	}
}

func TestSalvage(t *testing.T) {
	oneByte := func([]byte) int { return 1 }
	toNextMagic := func(rest []byte) int {
		n := 1
		for n+16 < len(rest) && rest[n+16] != 2 {
			n++
		}
		return n
	}
	assert.NoError(t, Salvage(salvageBy(oneByte)))
	assert.NoError(t, Salvage(salvageBy(toNextMagic)))

	toEnd := func(rest []byte) int { return len(rest) }
	assert.ErrorContains(t, Salvage(salvageBy(toEnd)), "[0], but the intact ones are [0 2 3 4]")

	byLength := func(rest []byte) int { return 12 + int(binary.BigEndian.Uint32(rest[8:])) }
	assert.ErrorContains(t, Salvage(salvageBy(byLength)), "a length that is slightly too large")

	renumber := func(file []byte) []record.Frame {
		kept := salvageBy(oneByte)(file)
		for i := range kept {
			kept[i].BaseOffset = int64(i)
		}
		return kept
	}
	assert.ErrorContains(t, Salvage(renumber), "you keep the offsets [0 1 2 3]")

	overwrite := func(file []byte) []record.Frame {
		defer clear(file)
		return salvageBy(oneByte)(file)
	}
	assert.ErrorContains(t, Salvage(overwrite), "not the bytes")
}
