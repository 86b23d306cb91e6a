package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// newGroup stores lines in a topic, and returns the arguments that name it. Group g is at its start.
func newGroup(t *testing.T, target, lines string) (args string) {
	args = "t -b " + target
	mustRunCommand(t, "", "topic create "+args)
	mustRunCommand(t, lines, "produce "+args)
	mustRunCommand(t, "", "group reset g "+args)
	return args
}

// runInto runs a command line whose standard output is out itself.
func runInto(t *testing.T, out io.Writer, line string) (stderr string, code int) {
	var text strings.Builder
	root := rootCommand()
	root.SetErr(&text)
	code, _ = execute(t.Context(), root, strings.Fields(line), out).report(&text)
	return text.String(), code
}

func TestGroupCommitsWhatHasLeftThePipe(t *testing.T) {
	for name, c := range map[string]struct {
		flags, read, unread string
		leaves              bool
		code                int
		stderr              string
	}{
		"all is read":      {" -c 3", "a\nb\nc\n", "d\n", true, 0, "^$"},
		"the reader exits": {"", "a\nb", "b\nc\nd\n", true, exitFailed, "^$"},
		"before the count": {" -c 3", "a\n", "b\nc\nd\n", true, exitFailed, "^$"},
		"nothing is read":  {" -c 3", "", "a\nb\nc\nd\n", false, exitFailed, "raise --timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				args := newGroup(t, t.TempDir(), "a\nb\nc\nd\n")
				r, w, err := os.Pipe()
				require.NoError(t, err)
				defer r.Close()
				defer w.Close()

				go func() {
					time.Sleep(5 * time.Second)
					io.ReadFull(r, make([]byte, len(c.read)))
					time.Sleep(time.Second)
					if c.leaves {
						r.Close()
					}
				}()
				stderr, code := runInto(t, w, "consume -g g "+args+c.flags)
				time.Sleep(time.Minute)

				assert.Equal(t, c.code, code)
				assert.Regexp(t, c.stderr, stderr)
				assert.Equal(t, c.unread, mustRunCommand(t, "", "consume --from-group g "+args))
			})
		})
	}
}

// lineChecker fails the test if a write ends inside a line.
type lineChecker struct{ *testing.T }

func (c lineChecker) Write(b []byte) (int, error) {
	assert.EqualValues(c.T, '\n', b[len(b)-1])
	return len(b), nil
}

func TestEveryFormatWritesWholeRecords(t *testing.T) {
	t.Parallel()
	args := newGroup(t, t.TempDir(), strings.Repeat(strings.Repeat("x", 100)+"\n", 500)+strings.Repeat("y", 9000))
	for _, flags := range []string{"", "--json", "--format csv", "--format jsonl", "-g g -c 501"} {
		stderr, code := runInto(t, lineChecker{t}, "consume "+args+" "+flags)
		assert.Zero(t, code, stderr)
	}
}

func TestGroupLeavesNoCutLineOnAFullDisk(t *testing.T) {
	t.Parallel()
	want := strings.Repeat(strings.Repeat("x", 100)+"\n", 3000)
	args := newGroup(t, startBroker(t).address, want) // a directory would get the limit too
	name := filepath.Join(t.TempDir(), "out")

	script := `trap '' XFSZ; ulimit -f 250; "$0" consume -g g -c 3000 ` + args + ` >> "$1"`
	_, stderr, code := runProgram(t, "sh", "", "-c", script, logbookBinary, name)
	require.Equal(t, exitFailed, code, stderr)

	written, err := os.ReadFile(name)
	require.NoError(t, err)
	assert.NotEmpty(t, written)
	assert.True(t, want == string(written)+mustRunCommand(t, "", "consume --from-group g "+args))
}

func TestGroupDoesNotContinueACutLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		args := newGroup(t, t.TempDir(), "a\n")
		f, err := os.OpenFile(filepath.Join(t.TempDir(), "out"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		require.NoError(t, err)
		defer f.Close()
		f.WriteString("cu")

		for _, flags := range []string{"", "--json", "--format csv", "-K :"} {
			stderr, code := runInto(t, f, "consume -g g -c 1 "+args+" "+flags)
			assert.Equal(t, exitFailed, code, flags)
			assert.Contains(t, stderr, "does not end in a newline", flags)
		}

		stderr, code := runInto(t, f, "consume -g g -c 1 --format %s "+args)
		assert.Zero(t, code, stderr)
		written, err := os.ReadFile(f.Name())
		require.NoError(t, err)
		assert.Equal(t, "cua", string(written))
	})
}
