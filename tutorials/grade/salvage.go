package grade

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"logbook/engine/record"
)

// Salvage grades lesson 23. intactFrames must return the undamaged frames of a segment, unchanged
// and in order.
func Salvage(intactFrames func(file []byte) []record.Frame) error {
	const lengthField = 8 // its position in a frame; it has four bytes
	damages := []struct {
		name  string
		apply func(frame []byte)
	}{
		{"a flipped bit in the value", func(frame []byte) { frame[len(frame)-2] ^= 1 }},
		{"a length that is slightly too large", func(frame []byte) { frame[lengthField+3] += 9 }},
		{"a length beyond the end of the file", func(frame []byte) { frame[lengthField+1] = 1 }},
		{"only zeros", func(frame []byte) { clear(frame) }},
	}

	for _, damage := range damages {
		for _, damaged := range [][]int64{{1}, {0}, {4}, {1, 2}, {1, 3}, {0, 1, 2, 3, 4}, {}} {
			if err := checkSalvage(intactFrames, damaged, damage.apply); err != nil {
				return fmt.Errorf("of five frames, those at offsets %v have %s: %w", damaged, damage.name, err)
			}
		}
	}
	return nil
}

// checkSalvage tries intactFrames on five frames of different sizes, some of them damaged.
func checkSalvage(intactFrames func([]byte) []record.Frame, damaged []int64, damage func([]byte)) (err error) {
	var last lastCall
	defer last.catch(&err)

	var file, wantBytes []byte
	var want []int64
	for offset := range int64(5) {
		records := []record.Record{{Value: []byte(strings.Repeat("DTW", int(offset)+1))}}
		encoding := record.Encoding{BaseOffset: offset, Timestamp: time.Unix(1e9, 0)}
		frame, err := record.V2.AppendFrames(nil, records, encoding)
		if err != nil {
			return err
		}

		if slices.Contains(damaged, offset) {
			damage(frame)
		} else {
			want = append(want, offset)
			wantBytes = append(wantBytes, frame...)
		}
		file = append(file, frame...)
	}

	var got []int64
	var gotBytes []byte
	last.trace("salvaging these %d bytes", len(file))
	for _, frame := range intactFrames(file) {
		got = append(got, frame.BaseOffset)
		gotBytes = append(gotBytes, frame.Bytes...)
	}

	if !slices.Equal(got, want) {
		return fmt.Errorf("you keep the offsets %v, but the intact ones are %v", got, want)
	}
	if !bytes.Equal(gotBytes, wantBytes) {
		return fmt.Errorf("you keep the right offsets, %v, but not the bytes of those frames", got)
	}
	return nil
}
