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

func editFile(name string, change func(*os.File) error) {
	file := Must(os.OpenFile(name, os.O_RDWR, 0))
	defer file.Close()
	Check(change(file))
}
