//go:build linux || darwin

package screenful

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
)

// relayEnv is set in the second process.
const relayEnv = "LOGBOOK_TEST_RELAY"

// init runs the second process, which never reaches the learner's initializers or main function.
func init() {
	if os.Getenv(relayEnv) == "" {
		return
	}
	signal.Ignore(os.Interrupt) // it ends with the first process, after that one's last lines

	var files [5]*os.File
	for i := range files {
		files[i] = os.NewFile(uintptr(3+i), "pipe")
	}
	serve([2]io.Reader{files[0], files[1]}, [2]io.Writer{files[2], files[3]}, files[4])

	// The race detector delays the exit by a second, and the notebook waits for these files.
	for _, f := range files {
		f.Close()
	}
	os.Exit(0)
}

// serve is the second process. It answers with a byte that says whether the output is muted.
func serve(inputs [2]io.Reader, outputs [2]io.Writer, answers io.Writer) {
	var mu sync.Mutex
	var l *limiter // nil between graders, when only their child processes may still write
	marks := 0

	onMark := func(m mark, text []byte) {
		mu.Lock()
		defer mu.Unlock()

		if m == markText {
			l.keep(text)
			return
		}
		marks++
		if marks%2 == 1 {
			return
		}

		answer := byte(0)
		switch {
		case m == markBegin:
			l = newLimiter(outputs)
		case l.flush() && m == markAbandon:
			l.mute()
			answer = 1
		default:
			l.endLine() // or the verdict would follow a debugging print on its line
			l = nil
		}
		_, _ = answers.Write([]byte{answer})
	}

	_, _ = answers.Write([]byte{0}) // it has started
	var reading sync.WaitGroup
	for stream, input := range inputs {
		onBytes := func(data []byte) {
			mu.Lock()
			defer mu.Unlock()

			if l == nil {
				_, _ = outputs[stream].Write(data)
				return
			}
			l.write(stream, data)
		}
		reading.Go(func() { decode(input, onBytes, onMark) })
	}

	reading.Wait()
	if l != nil {
		l.flush()
	}
}

// A relay is the first process's connection to the second, which ends when the first does. It has
// no goroutine, so a grader may run in a synctest bubble.
type relay struct {
	pipes, originals [2]*os.File
	answers          *os.File
}

func startRelay() (*relay, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}

	r := &relay{}
	var inputs [2]*os.File
	for i := range inputs {
		if inputs[i], r.pipes[i], err = os.Pipe(); err != nil {
			return nil, err
		}
		defer inputs[i].Close()

		if r.originals[i], err = duplicate(1 + i); err != nil {
			return nil, err
		}
	}
	var answering *os.File
	if r.answers, answering, err = os.Pipe(); err != nil {
		return nil, err
	}

	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), relayEnv+"=1")
	cmd.ExtraFiles = []*os.File{inputs[0], inputs[1], r.originals[0], r.originals[1], answering}
	if err := errors.Join(cmd.Start(), answering.Close()); err != nil {
		return nil, err
	}

	// The initializer of an imported package may have ended it.
	if _, err := r.answers.Read(make([]byte, 1)); err != nil {
		return nil, err
	}
	return r, nil
}

func duplicate(fd int) (*os.File, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()

	copied, err := syscall.Dup(fd)
	if err != nil {
		return nil, err
	}
	syscall.CloseOnExec(copied)
	return os.NewFile(uintptr(copied), "output"), nil
}

// send waits until the second process has handled all output so far, and then a mark. It reports
// whether the output is muted.
func (r *relay) send(m mark) bool {
	for _, pipe := range r.pipes {
		_, _ = pipe.Write(encode(m, "")) // if the process is gone, so is its answer
	}

	answer := make([]byte, 1)
	_, _ = r.answers.Read(answer)
	return answer[0] == 1
}

func (r *relay) redirect() { replaceOutputs(r.pipes) }
func (r *relay) restore()  { replaceOutputs(r.originals) }

func replaceOutputs(files [2]*os.File) {
	for i, f := range files {
		_ = dup2(int(f.Fd()), 1+i) // both descriptors are open
	}
}
