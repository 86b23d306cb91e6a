package plug

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"logbook/engine/commitlog"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/record/recordtest"
	"logbook/tutorials/grade"
	"logbook/tutorials/internal/graded"
)

// firstSegment is the name of a new log's file.
var firstSegment = commitlog.SegmentName(0) + ".log"

// Decoder has the engine write 100 flights and part of another in format 1, and reads the file with lesson 01's decoder.
func Decoder(decode func(data []byte) (recordtest.Decoded, error)) Verdict {
	return Judge(decode, graded.Experiment(decode, grade.Decoder, func(name string) Verdict {
		const stored = 100
		flights, dir := lab.Departures(0, stored+1), lab.Fresh("01-decoder")
		log := lab.Must(commitlog.Open(dir, commitlog.Options{Format: record.V1}))
		lab.Must(log.Append(flights[:stored]...))
		lab.Check(log.Close())
		lab.Tear(dir, flights[stored], 60)
		file := lab.Must(os.ReadFile(filepath.Join(dir, firstSegment)))

		for at, offset := 0, 0; ; offset++ {
			var err error
			d := Call(fmt.Sprintf("%s at byte %d of %d", name, at, len(file)), func() (d recordtest.Decoded) {
				d, err = decode(file[at:])
				return d
			})
			want := flights[offset]
			switch {
			case err != nil && offset == stored:
				return OK("all %d flights are read back, and the incomplete frame after them is rejected", stored)
			case err != nil:
				return Damage("%d stored flights cannot be read: the frame at byte %d is rejected with the error %q", stored-offset, at, err)
			case offset == stored:
				return Damage("the incomplete frame at the end becomes a record that nobody wrote: %.50q", d.Value)
			case d.Size <= 0 || d.Size > len(file)-at:
				Stop("%s returns a Size of %d at byte %d, where %d bytes are left", name, d.Size, at, len(file)-at)
			case !bytes.Equal(d.Key, want.Key) || !bytes.Equal(d.Value, want.Value):
				Notef("written: %s %s", want.Key, want.Value)
				Notef("read:    %s %s", printable(d.Key), printable(d.Value))
				return Damage("record %d is not the flight that was written, and there is no error", offset)
			case d.Offset != int64(offset) || d.Nanos != want.Timestamp.UnixNano():
				return Damage("the record with offset %d and timestamp %d is read with offset %d and timestamp %d", offset, want.Timestamp.UnixNano(), d.Offset, d.Nanos)
			}
			at += d.Size
		}
	}))
}

// printable returns up to 100 bytes of data, with an escape such as \x00 for each that is not printable ASCII.
func printable(data []byte) string {
	var text strings.Builder
	for _, b := range data[:min(len(data), 100)] {
		if b < ' ' || b > '~' {
			fmt.Fprintf(&text, `\x%02x`, b)
		} else {
			text.WriteByte(b)
		}
	}
	return text.String()
}
