//go:build exhaustive

package track

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Text of the solutions that several answers edit.
const (
	appendSync    = "err := s.file.Sync(); err != nil"
	rollSync      = "return l.fs.SyncDir(l.dir)"
	replyLength   = "uint32(4+len(body))"
	replyWritten  = "body...)); err != nil"
	requestLoop   = "for {\n\t\tvar size"
	countRequests = "for i := 1; ; i++ {\nvar size"
)

const (
	wantFileSync = "File.Sync on that file right after the change, before Append returns"
	wantDirSync  = "SyncDir on that directory afterwards, before Append returns"
)

// renamingStore makes the offset store replace one file at each commit. Its Open returns openErr.
func renamingStore(openErr string) []string {
	return []string{
		`"errors"`, `"errors"; "encoding/json"; "io/fs"; "maps"`,
		"type Store struct {", "type Store struct {\nsave func([]byte) error",
		"log.Open(fsys,", "log.Open(vfs.NewMem(),",
		"return s, nil", `if err := fsys.MkdirAll(dir); err != nil { return nil, err }
			s.save = func(b []byte) error { return vfs.WriteFileAtomic(fsys, dir+"/all", b) }
			b, err := vfs.ReadFile(fsys, dir+"/all", 1<<20)
			if err == nil { err = json.Unmarshal(b, &s.committed) }
			if err != nil && !errors.Is(err, fs.ErrNotExist) { return nil, err }
			return s, ` + openErr,
		"s.committed[key(p)] = offset", `next := maps.Clone(s.committed)
			next[key(p)] = offset
			b, _ := json.Marshal(next)
			if err := s.save(b); err != nil { return err }
			s.committed = next`,
	}
}

// unorderedLog makes Open visit the segments backwards if a condition holds, in which opens counts
// the calls that found several. With hint, Append also writes a file that needs no fsync.
func unorderedLog(condition string, hint bool) []string {
	edits := []string{
		"type segment struct {", "var opens int\ntype segment struct {",
		"for _, name := range names {", `var logs []string
			for _, name := range names {
				if strings.HasSuffix(name, ".log") { logs = append(logs, name) }
			}
			if len(logs) > 1 {
				if opens++; ` + condition + ` { logs[0], logs[1] = logs[1], logs[0] }
			}
			for _, name := range logs {`,
	}
	if hint {
		edits = append(edits, "s.positions = append(s.positions, ends...)",
			`s.positions = append(s.positions, ends...)
			if f, err := l.fs.Create(l.segmentPath(base) + ".hint"); err == nil { f.WriteAt(b, 0) }`)
	}
	return edits
}

// countAll makes the broker count the requests of all connections in total, before it answers.
func countAll(code string) []string {
	return []string{
		`"sync"`, `"sync"; "sync/atomic"`,
		"type broker struct {", "type broker struct {\ntotal atomic.Int64",
		"body, err := b.handle(q)", "total := b.total.Add(1)\n" + code + "\nbody, err := b.handle(q)",
	}
}

// The first failure of each of these answers has one cause.
var answersWithCause = []answer{
	{"03", "fsyncs only a new file", []string{
		appendSync, "false", rollSync, "f.Sync()\n" + rollSync,
	}, wantFileSync},
	{"03", "fsyncs before the write", []string{
		appendSync, "false", "var ends []int64", "var ends []int64\ns.file.Sync()",
	}, wantFileSync},
	{"03", "fsyncs only in Close", []string{
		appendSync, "false", "append(all,", "append(all, s.file.Sync(),",
	}, wantFileSync},
	{"03", "fsyncs the wrong directory", []string{rollSync, `return l.fs.SyncDir(".")`}, wantDirSync},
	{"04", "fsyncs the wrong file", []string{
		appendSync, "err := l.segments[0].file.Sync(); err != nil",
	}, wantFileSync},
	{"04", "fsyncs only at a roll", []string{
		appendSync, "false", "if err := l.roll(base)", "s.file.Sync()\nif err := l.roll(base)",
	}, wantFileSync},
	{"04", "no SyncDir at a roll", []string{
		rollSync, "if base > 0 { return nil }\n" + rollSync,
	}, wantDirSync},
	{"04", "SyncDir before Create", []string{
		rollSync, "return nil", "f, err := l.fs.Create", "l.fs.SyncDir(l.dir)\nf, err := l.fs.Create",
	}, wantDirSync},
	{"06", "no SyncDir in Open", renamingStore("nil"), "afterwards, before Open returns"},
	{"06", "Open fsyncs the wrong directory", renamingStore(`fsys.SyncDir(".")`),
		`the directory "offsets" was not fsynced`},
	{"12", "no fsync in Append", []string{appendSync, "false"}, "Call File.Sync"},

	{"08", "length counts itself", []string{replyLength, replyLength + "+4"}, "too large by 4"},
	{"08", "length too small", []string{replyLength, replyLength + "-1"}, "too small by 1"},
	{"08", "little-endian length", []string{
		"BigEndian.AppendUint32", "LittleEndian.AppendUint32",
	}, "is little-endian"},
	{"08", "length in 16 bits", []string{
		"AppendUint32(nil, uint32", "AppendUint16(nil, uint16",
	}, "2 bytes before its correlation ID"},
	{"08", "no length", []string{
		"binary.BigEndian.AppendUint32(nil, " + replyLength + ")", "[]byte(nil)",
	}, "the length is missing"},
	{"08", "bytes after the response", []string{
		"body...))", "append(body, 9, 9, 9, 9)...))",
	}, "Write nothing after the body"},
	{"08", "closes after one response", []string{
		replyWritten, "body...)); true",
	}, "after response 1. Keep it open"},
	{"08", "closes after three responses", []string{
		requestLoop, countRequests, replyWritten, replyWritten + " || i == 3",
	}, "after response 3. Keep it open"},
	{"08", "closes after Metadata", []string{
		replyWritten, replyWritten + " || q[1] == 3",
	}, "Metadata v1 is sent repeatedly"},
	{"15", "wrong length for Fetch", []string{
		"if _, err := c.Write(", "if q[1] == 1 { reply[1]++ }\nif _, err := c.Write(",
	}, "Fetch v4: the response announces"},
	{"15", "closes after Produce", []string{
		replyWritten, replyWritten + " || q[1] == 0",
	}, "Produce v3 is sent repeatedly"},
	{"15", "closes after ListOffsets", []string{
		replyWritten, replyWritten + " || q[1] == 2",
	}, "ListOffsets v1 is sent repeatedly"},
}

// These answers have similar symptoms, or none, and no failure may claim a cause.
var answersWithoutCause = []answer{
	{"03", "Open loses fsynced records", []string{
		"_, err = s.file.WriteAt(whole, 0)", "_, err = s.file.WriteAt(make([]byte, len(whole)), 0)",
	}, "after these steps"},
	{"03", "Open empties the file first", []string{
		"s.file.Truncate(s.size())", "s.file.Truncate(0)",
	}, "rewrite the rest in place"},
	{"04", "Retain can leave a gap", []string{
		"err = l.fs.SyncDir(l.dir)", "err = nil",
	}, "fsync the directory after each"},
	{"06", "one SyncDir in Open", renamingStore("fsys.SyncDir(dir)"), ""},
	{"04", "every other Open fails", unorderedLog("opens%2 == 0", false), "a loop over a map"},
	{"04", "Open rarely fails", unorderedLog("opens%40 == 0", false), "a loop over a map"},
	{"04", "Open mostly fails", unorderedLog("opens%20 != 0", false), "gap in the log"},
	{"04", "every other Open fails, with hints", unorderedLog("opens%2 == 0", true), "gap in"},
	{"04", "Open mostly fails, with hints", unorderedLog("opens%20 != 0", true), "gap in the log"},
	{"12", "every other Open fails", unorderedLog("opens%2 == 0", false), "gap in the log"},
	{"12", "every third Open fails, with hints", unorderedLog("opens%3 == 0", true), "gap in"},
	{"08", "every other request fails", countAll("if total%2 == 0 { return io.EOF }"), "v99: EOF"},
	{"08", "one request fails", countAll("if total == 3 && q[7] == 77 { return io.EOF }"),
		"from a second client, while the first is connected: EOF"},
	{"08", "one request is ignored", countAll("if total == 3 && q[7] == 77 { continue }"),
		"from a second client, while the first is connected: read tcp"},
	{"08", "never answers", []string{"body == nil", "true"}, "is the connection accepted"},
	{"08", "answers only once", []string{
		requestLoop, countRequests, "body == nil", "body == nil || i > 1",
	}, "not a second time"},
	{"08", "needs a client ID, and has another fault", []string{
		"if _, err := c.Write(", `if q[1] == 3 && q[8] == 255 { panic("null client ID") }
			if q[1] == 3 { body[7] = 7 }
			if _, err := c.Write(`,
	}, "want broker 1"},
	{"15", "lacks ListOffsets, and has another fault", []string{
		"if _, err := c.Write(", `if q[1] == 2 { panic("write ListOffsets") }
			if _, err := c.Write(`,
		"r := b.produce(req)", `r := b.produce(req)
			b.log.Append(record.Record{})
			r.Topics[0].Partitions[0].BaseOffset /= 2`,
	}, "record 1 reads as"},
	{"08", "closes without answering", []string{"n < 10", "true"}, "no valid response"},
	{"08", "closes without answering Metadata", []string{
		"!known ||", "!known || key == kmsg.Metadata ||",
	}, "instead of answering"},
	{"08", "sends half of the body", []string{
		replyWritten, "body[:len(body)/2]...)); true",
	}, "the response is incomplete"},
	{"15", "closes at a Produce to a log with records", []string{
		"r := b.produce(req)", "if b.log.EndOffset() > 0 { return nil, io.EOF }\nr := b.produce(req)",
	}, "writing record 1"},
}

// firstFailure matches the first message in the output of go test -v.
var firstFailure = regexp.MustCompile(`(?m)^ {4}\S+\.go:\d+: .*(\n {8}.*)*`)

func TestFirstFailureNamesCause(t *testing.T) {
	all := slices.Concat(answersWithCause, answersWithoutCause)
	for i, printed := range gradeAnswers(t, all) {
		t.Run(all[i].lesson+" "+all[i].name, func(t *testing.T) {
			first := firstFailure.FindString(printed)
			t.Log(first)
			assert.NotContains(t, printed, "SASL")
			if i >= len(answersWithCause) {
				assert.NotContains(t, printed, "cause:")
				return
			}

			assert.Contains(t, first, all[i].want)
			assert.Equal(t, 1, strings.Count(first, "cause:"))
			for _, unrelated := range []string{"and:", "Retain", "in place"} {
				assert.NotContains(t, first, unrelated)
			}
		})
	}
}
