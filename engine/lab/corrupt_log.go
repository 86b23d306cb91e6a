package lab

import (
	"fmt"
	"os"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/record"
)

// Tear simulates a torn write: it encodes rec, and appends only the first n bytes to the log in dir. The log must not
// be open. A record without a timestamp gets the current time, as in an append.
func Tear(dir string, rec record.Record, n int) {
	in := Must(commitlog.Inspect(nil, dir))
	frame := Must(in.Format.AppendFrames(nil, []record.Record{rec}, record.Encoding{BaseOffset: in.End, Timestamp: time.Now()}))
	if n < 0 || n > len(frame) {
		panic(fmt.Sprintf("lab: cannot write the first %d bytes of a record that is encoded in %d; to tear it, choose 1 to %d", n, len(frame), len(frame)-1))
	}
	last := in.Segments[len(in.Segments)-1]
	editFile(last.File, func(file *os.File) error {
		_, err := file.WriteAt(frame[:n], last.Used)
		return err
	})
}

// CutLastFrame removes the last complete frame (record batch) from the log in dir, by truncating its last segment.
func CutLastFrame(dir string) {
	in := Must(commitlog.Inspect(nil, dir))
	last, end := in.Segments[len(in.Segments)-1], int64(0)
	// An error here only means that the segment ends in a partly written batch. Ignore it, since the truncation removes
	// that batch too.
	_ = commitlog.InspectFrames(nil, last, in.Format, func(f commitlog.FrameAt) bool {
		end = f.Position
		return true
	})
	editFile(last.File, func(file *os.File) error { return file.Truncate(end) })
}

func editFile(name string, change func(*os.File) error) {
	file := Must(os.OpenFile(name, os.O_RDWR, 0))
	defer file.Close()
	Check(change(file))
}
