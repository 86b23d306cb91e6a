package jpyexec

import (
	"cmp"
	"fmt"
	"io"
	osexec "os/exec"
	"regexp"

	"github.com/janpfeifer/gonb/internal/kernel"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/cells/terminal"
)

// labBroker matches the command line of a broker from lab.StartBroker, which outlives its cell.
var labBroker = regexp.MustCompile(`logbook(\.bin)? serve --broker-port .* --lifetime `)

// Exec runs a cell's program, or a shell command. If that fails, only ExitError says so. Exec fails
// if it cannot start it, or if a shell command is interrupted.
func (e *Executor) Exec() error {
	isProgram := e.useNamedPipes
	term := &terminal.Terminal{
		Stdout: cmp.Or(e.stdoutWriter, kernel.NewJupyterStreamWriter(e.Msg, kernel.StreamStdout)),
		Stderr: cmp.Or(e.stderrWriter, kernel.NewJupyterStreamWriter(e.Msg, kernel.StreamStderr)),
		Grace:  WaitToKill,
	}
	if isProgram {
		term.Spares = labBroker.MatchString
	}

	if err := e.prepare(); err != nil {
		return err
	}
	defer e.done()
	keyboard := e.connectInput()
	if isProgram {
		drain, err := e.openPipes()
		if err != nil {
			return fmt.Errorf("creating the pipes for rich output: %w", err)
		}
		defer drain()
		e.commsHandler.ProgramStart(e)
	}

	ctx, cancel := e.Msg.Kernel().UntilInterrupt()
	defer cancel()
	if err := term.Start(e.cmd); err != nil {
		return fmt.Errorf("starting %s: %w", e.command, err)
	}
	if keyboard != nil {
		go keyboard.Watch(e.cmd.Process.Pid, e.doneChan)
	}
	e.exitError = term.Wait(ctx, e.cmd)

	// Notebook tests recognize both forms of this line.
	isInterrupted := ctx.Err() != nil
	if status := fmt.Sprintln(e.exitError); e.exitError != nil {
		if isInterrupted {
			status = "^C\n" + status
		}
		_ = kernel.PublishWriteStream(e.Msg, kernel.StreamStderr, status)
	}
	if isInterrupted && !isProgram {
		return cells.ErrCommandInterrupted
	}
	return nil
}

// prepare sets the fields that GoNB's other methods use.
func (e *Executor) prepare() (err error) {
	e.cmd = osexec.Command(e.command, e.args...)
	e.cmd.Dir = e.dir
	e.doneChan = make(chan struct{})
	e.cmdStdout = io.NopCloser(nil) // the terminal has the real ones
	e.cmdStderr = io.NopCloser(nil)
	e.cmdStdin, err = e.cmd.StdinPipe()
	return err
}
