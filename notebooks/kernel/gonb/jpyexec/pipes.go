package jpyexec

import (
	"os"
	"time"

	"github.com/janpfeifer/gonb/gonbui/protocol"
)

// openPipes creates the named pipes of package gonbui. Once the program has ended, drain shows the
// rich output that is still in the pipe.
func (e *Executor) openPipes() (drain func(), err error) {
	e.PipeWriterFifo = make(chan *protocol.CommValue, PipeWriterFifoBufferSize)
	if e.namedPipeWriterPath, err = e.createTmpFifo(); err != nil {
		return nil, err
	}
	e.openPipeWriter()

	path, err := e.createTmpFifo()
	if err != nil {
		return nil, err
	}
	e.cmd.Env = append(e.cmd.Environ(),
		protocol.GONB_PIPE_ENV+"="+path, protocol.GONB_PIPE_BACK_ENV+"="+e.namedPipeWriterPath)

	// With a writer of its own, the kernel need not wait for a program to open the pipe.
	writer, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if e.pipeReader, err = os.Open(path); err != nil {
		writer.Close()
		return nil, err
	}

	drained := make(chan struct{})
	go func() {
		defer close(drained)
		e.pollNamedPipeReader()
	}()

	return func() {
		// A background job may keep the pipe open, so the reader stops at a byte that starts no message.
		go func() {
			_, _ = writer.Write([]byte{0x80})
			writer.Close()
		}()
		select {
		case <-drained:
		case <-time.After(WaitToKill): // such a job is in the middle of a message
		}

		writer.Close()
		e.pipeReader.Close()
		os.Remove(path)
	}, nil
}
