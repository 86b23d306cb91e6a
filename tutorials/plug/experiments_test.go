package plug

import (
	"encoding/binary"
	"io"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/commitlog/logtest"
	"logbook/engine/kafkatest"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/record/recordtest"
)

// The lessons test each experiment with a correct answer and a flawed one. These are the other verdicts.

func TestDecoder(t *testing.T) {
	t.Setenv("LOGBOOK_LAB", t.TempDir())
	type decoder = func([]byte) (recordtest.Decoded, error)
	after := func(edit func(*recordtest.Decoded, *error)) decoder {
		return func(data []byte) (d recordtest.Decoded, err error) {
			frame, err := record.V1.Parse(data)
			if err == nil {
				r := lab.Must(frame.Records())[0]
				d = recordtest.Decoded{Offset: r.Offset, Nanos: r.Timestamp.UnixNano(), Key: r.Key, Value: r.Value, Size: len(frame.Bytes)}
			}
			edit(&d, &err)
			return d, err
		}
	}
	for want, decode := range map[string]decoder{
		"DAMAGE: the incomplete frame": after(func(_ *recordtest.Decoded, err *error) { *err = nil }),
		"DAMAGE: 100 stored flights":   after(func(_ *recordtest.Decoded, err *error) { *err = io.EOF }),
		"is read with offset 0":        after(func(d *recordtest.Decoded, _ *error) { d.Offset = 0 }),
		"returns a Size of 0":          after(func(d *recordtest.Decoded, _ *error) { d.Size = 0 }),
		"REJECTED":                     after(func(d *recordtest.Decoded, _ *error) { d.Key = d.Key[:min(3, len(d.Key))] }),
		"at byte 0 of":                 after(func(*recordtest.Decoded, *error) { panic("oops") }),
	} {
		assert.Contains(t, Decoder(decode), want)
	}
}

func TestIndexLookup(t *testing.T) {
	for position, want := range map[int64]string{-1: "outside the log file", 1 << 30: "outside the log file", 1: "1000 of 1000", 806: "5 of 1000"} {
		assert.Contains(t, IndexLookup(func([]logtest.Entry, int64) int64 { return position }, 4096), want)
	}
	assert.Contains(t, IndexLookup(func([]logtest.Entry, int64) int64 { return 0 }, 1<<20), "REJECTED", "an index without entries hides the mistake")
}

func TestTailRecovery(t *testing.T) {
	for keep, want := range map[int]string{-1: "returns -1", 5000: "returns 5000", 0: "after 5 of 5", 645: "after 5 of 5"} {
		assert.Contains(t, TailRecovery(func([]byte) int { return keep }), want)
	}
}

func TestTailRecoveryShowsMistakesAboutOffsets(t *testing.T) {
	for want, accept := range map[string]func(base, next, batches int64) bool{
		"OK":                   func(base, next, _ int64) bool { return base == next },
		"DAMAGE: after 6 of 6": func(base, _, batches int64) bool { return base == batches },
		"DAMAGE: after 1 of 6": func(base, next, _ int64) bool { return base >= next },
		"REJECTED":             func(base, next, batches int64) bool { return base == next || batches == 0 },
	} {
		assert.Contains(t, TailRecovery(func(file []byte) (keep int) {
			for next, batches := int64(0), int64(0); ; batches++ {
				frame, err := record.V2.Parse(file[keep:])
				if err != nil || !accept(frame.BaseOffset, next, batches) {
					return keep
				}
				keep, next = keep+len(frame.Bytes), frame.NextOffset()
			}
		}), want)
	}
}

func TestRetention(t *testing.T) {
	t.Setenv("LOGBOOK_LAB", t.TempDir())
	for n, want := range map[int]string{-1: "there are 6 segments", 2: "deletes 1 more", 3: "REJECTED", 4: "are gone", 6: "the active segment"} {
		assert.Contains(t, Retention(func([]int64, int64) int { return n }, 40_000), want)
	}
}

func TestFrameReader(t *testing.T) {
	for mistake, want := range map[string]string{"no limit": "despite a limit", "EOF": "breaks 4 bytes into", "prefix": "garbage", "exclusive limit": "REJECTED"} {
		assert.Contains(t, FrameReader(func(r io.Reader, limit int) ([]byte, error) {
			var n uint32
			lab.Check(binary.Read(r, binary.BigEndian, &n))
			if mistake == "exclusive limit" && int(n) >= limit {
				return nil, io.ErrShortBuffer
			}
			body := make([]byte, n)
			_, err := io.ReadFull(r, body)
			if err == io.EOF && mistake != "EOF" {
				err = io.ErrUnexpectedEOF
			}
			if mistake == "prefix" {
				body = append(binary.BigEndian.AppendUint32(nil, n), body...)
			}
			return body, err
		}, kafkatest.Start(t, kafkatest.Options{}).Addrs()[0]), want)
	}
}
