package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/liveinput"
)

// A produceRun runs commands in this process, on a data directory with the topic "t".
type produceRun struct {
	t   *testing.T
	dir string
}

func newProduceRun(t *testing.T) produceRun {
	r := produceRun{t, t.TempDir()}
	_, err := r.execute(t.Context(), nil, io.Discard, "topic create t")
	require.NoError(t, err)
	return r
}

func (r produceRun) execute(
	ctx context.Context, stdin io.Reader, stderr io.Writer, args string,
) (string, error) {
	var stdout strings.Builder
	root := rootCommand()
	root.SetArgs(append(strings.Fields(args), "-b", r.dir))
	root.SetIn(stdin)
	root.SetOut(&stdout)
	root.SetErr(stderr)

	err := root.ExecuteContext(ctx)
	return stdout.String(), err
}

func (r produceRun) stored() string {
	out, err := r.execute(r.t.Context(), nil, io.Discard, "consume t")
	require.NoError(r.t, err)
	return out
}

func unfinishedGzip(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = io.WriteString(w, text)
	_ = w.Flush()
	return b.String()
}

func TestInterruptedPipeStoresCompleteRows(t *testing.T) {
	const row = `{"a":"s","b":7}` + "\n"
	many := func(s string) string { return strings.Repeat(s, 120) }

	for name, c := range map[string]struct{ format, text, want string }{
		"csv":             {"csv", "a,b\ns,7\ns,7\n", row + row},
		"cut row":         {"csv", "a,b\ns,7\ncut,x", row},
		"open quote":      {"csv", "a,b\ns,7\ncut,\"x\n", row},
		"past the sample": {"csv", "a,b\n" + many("s,7\n") + "cut,1", many(row)},
		"only a header":   {"csv", "a,b\n", ""},
		"no input":        {"csv", "", ""},
		"tsv":             {"csv", "a\tb\r\ns\t7\r\ncut\t1", row},
		"gzip":            {"csv", unfinishedGzip("a,b\ns,7\ncut,1"), row},
		"lines":           {"lines", "a\nb\ncut", "a\nb\n"},
		"raw":             {"lines --raw --json", "a\ncut", "a\n"},
		"numbers":         {"jsonl", "1\n2\n99", "1\n2\n"},
		"documents":       {"documents", row + "{\"cut\":\n", row},
		"json":            {"json", `{"value":"a"}` + "\n" + `{"value":"cut`, "a\n"},
		"file":            {"file", "cut\n", ""},
	} {
		for _, when := range []string{"during read-ahead", "later", "after the writer"} {
			t.Run(name+"/"+when, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newProduceRun(t)
					ctx, interrupt := context.WithCancel(t.Context())
					in, out := io.Pipe()
					go func() {
						_, _ = io.WriteString(out, c.text)
						time.Sleep(readAheadTime / 2)

						switch when {
						case "later":
							time.Sleep(readAheadTime)
						case "after the writer":
							out.Close()
							time.Sleep(liveinput.SignalDelay / 2)
						}
						interrupt()
					}()

					end := runCommand(ctx, in, io.Discard, "produce t -b "+r.dir+" --format "+c.format)
					assert.True(t, end.interrupted)
					assert.Zero(t, end.code, end.stderr)
					assert.Equal(t, c.want, r.stored())

					out.Close()
					time.Sleep(2 * liveinput.SignalDelay) // for the abandoned read
				})
			})
		}
	}
}

// endCounter counts the reads that reach the end. Each would need a Ctrl-D on a terminal.
type endCounter struct {
	io.Reader
	ends int
}

func (r *endCounter) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err == io.EOF {
		r.ends++
	}
	return n, err
}

func TestFinishedPipeKeepsItsLastRow(t *testing.T) {
	r := newProduceRun(t)
	in := &endCounter{Reader: strings.NewReader("a,b\ns,7")}

	var stderr strings.Builder
	_, err := r.execute(t.Context(), in, &stderr, "produce t --format csv")
	require.NoError(t, err)
	assert.NotContains(t, stderr.String(), "interrupted")
	assert.JSONEq(t, `{"a":"s","b":7}`, r.stored())
	assert.Equal(t, 1, in.ends)
}

// slowNotes takes that long to print a note, which holds up the reading of the input.
type slowNotes time.Duration

func (d slowNotes) Write(b []byte) (int, error) {
	if bytes.HasPrefix(b, []byte("note:")) {
		time.Sleep(time.Duration(d))
	}
	return len(b), nil
}

func TestEndedFIFOAcceptsNoWriter(t *testing.T) {
	for name, args := range map[string]string{
		"named":                "fifo",
		"standard input":       "",
		"standard input twice": "- -",
		"/dev/stdin":           "/dev/stdin",
		"named and redirected": "fifo",
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			require.NoError(t, syscall.Mkfifo("fifo", 0o600))

			synctest.Test(t, func(t *testing.T) {
				r := newProduceRun(t)
				go func() { assert.NoError(t, os.WriteFile("fifo", []byte("first\r\n"), 0o600)) }()

				var stdin io.Reader
				if name != "named" {
					f, err := os.Open("fifo")
					require.NoError(t, err)
					defer f.Close()
					stdin = f
				}

				// The note about the CR makes the input last long enough for the full liveinput.SignalDelay.
				done := make(chan error, 1)
				go func() {
					_, err := r.execute(t.Context(), stdin, slowNotes(time.Second), "produce t "+args)
					done <- err
				}()
				time.Sleep(time.Second + liveinput.SignalDelay/2)
				assert.Empty(t, done, "produce is waiting for a signal")

				next, err := os.OpenFile("fifo", os.O_WRONLY|syscall.O_NONBLOCK, 0)
				if !assert.ErrorIs(t, err, syscall.ENXIO, "the FIFO has no reader") {
					next.Close()
				}

				require.NoError(t, <-done)
				assert.Equal(t, "first\n", r.stored())
			})
		})
	}
}

func TestSignalEndsTheWaitForAWriter(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		t.Run(signal.String(), func(t *testing.T) {
			skipIfIgnored(t, signal)
			r := newProduceRun(t)
			t.Chdir(t.TempDir())
			require.NoError(t, syscall.Mkfifo("started", 0o600))
			require.NoError(t, syscall.Mkfifo("fifo", 0o600))

			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var stderr strings.Builder
			cmd := exec.CommandContext(ctx, logbookBinary, "produce", "t", "started", "fifo", "-b", r.dir)
			cmd.Stderr = &stderr
			require.NoError(t, cmd.Start())

			// Once produce has opened its first input, it handles signals, and the second is next.
			require.NoError(t, os.WriteFile("started", nil, 0o600))
			require.NoError(t, cmd.Process.Signal(signal))
			require.EqualError(t, cmd.Wait(), "signal: "+signal.String(), "although no writer comes")
			assert.Contains(t, stderr.String(), "nothing was stored")

			// The next writer's line goes to the next reader.
			go func() { assert.NoError(t, os.WriteFile("fifo", []byte("next\n"), 0o600)) }()
			_, err := r.execute(ctx, nil, io.Discard, "produce t fifo")
			require.NoError(t, err)
			assert.Equal(t, "next\n", r.stored())
		})
	}
}

// A terminal can be read again after Ctrl-D. The null device is a character device too.
func TestEndedDeviceStaysOpen(t *testing.T) {
	in, err := os.Open(os.DevNull)
	require.NoError(t, err)

	_, err = newProduceRun(t).execute(t.Context(), in, io.Discard, "produce t")
	require.NoError(t, err)
	assert.NoError(t, in.Close())
}

// noteInterrupter interrupts the command when it prints its first note.
type noteInterrupter struct {
	text      strings.Builder
	interrupt func()
}

func (w *noteInterrupter) Write(b []byte) (int, error) {
	defer w.interrupt()
	return w.text.Write(b)
}

func TestInterruptedFileIsReported(t *testing.T) {
	const lines = 2000
	half := strings.Repeat("a\n", lines/2)
	name := filepath.Join(t.TempDir(), "input")
	require.NoError(t, os.WriteFile(name, []byte(half+"\n"+half), 0o600)) // a blank line has a note

	for _, sending := range []bool{false, true} {
		in, err := os.Open(name)
		require.NoError(t, err)
		defer in.Close()

		ctx, interrupt := context.WithCancel(t.Context())
		stderr := &noteInterrupter{interrupt: interrupt}
		if !sending {
			interrupt()
		}

		r := newProduceRun(t)
		end := runCommand(ctx, in, stderr, "produce t -b "+r.dir)
		assert.True(t, end.interrupted)
		assert.NotContains(t, end.stderr, "sent to")

		stored := strings.Count(r.stored(), "\n")
		assert.Less(t, stored, lines)
		assert.Equal(t, sending, stored > 0)

		want := "nothing was stored"
		if sending {
			want = fmt.Sprintf("line %d of standard input, with %[1]d records stored; loading", stored)
		}
		assert.Contains(t, end.stderr, want)
	}
}

// idlePipe is a pipe whose writer is silent. The interrupt comes while a command waits for it.
type idlePipe struct {
	interrupt func()
	closed    <-chan struct{}
}

func (p idlePipe) Read([]byte) (int, error) {
	p.interrupt()
	<-p.closed
	return 0, io.EOF
}

func TestInterruptedPipeFails(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("file", []byte("a\n"), 0o600))

	for args, c := range map[string]struct{ stored, stdout string }{
		"":              {},
		"file -":        {"a\n", ""},
		"- file":        {},
		"file - file":   {"a\n", ""},
		"file - --json": {"a\n", `{"interrupted":true,"read":1,"records":1,"topic":"t"}`},
	} {
		r := newProduceRun(t)
		ctx, interrupt := context.WithCancel(t.Context())
		in := &idlePipe{interrupt, t.Context().Done()}

		end := runCommand(ctx, in, io.Discard, "produce t "+args+" -b "+r.dir)
		assert.True(t, end.interrupted, args)
		assert.Zero(t, end.code, args)
		assert.Contains(t, end.stderr, "interrupted", args)
		assert.Equal(t, c.stdout, strings.TrimSpace(end.stdout), args)
		assert.Equal(t, c.stored, r.stored(), args)
	}
}
