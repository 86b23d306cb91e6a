package goexec

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/janpfeifer/gonb/common"
	"github.com/janpfeifer/gonb/internal/jpyexec"
	"github.com/janpfeifer/gonb/internal/kernel"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/cells/session"
)

// IsEmptyLines reports whether a cell has nothing to build.
func IsEmptyLines(lines []string, _ common.Set[int]) bool {
	return !cells.Split(strings.Join(lines, "\n")).HasGo
}

// executeCellImpl builds and runs a cell, whose commands have been executed.
func (s *State) executeCellImpl(
	request kernel.Message, count int, _ []string, _ common.Set[int],
) error {
	defer s.PostExecuteCell()
	if s.CellIsWasm && s.CellIsTest {
		return errors.New("a cell cannot have both %wasm and %test; remove one of them")
	}
	if note := Session.TakeNote(); note != "" {
		_ = kernel.PublishWriteStream(request, kernel.StreamStderr, note)
	}

	ctx, cancel := request.Kernel().UntilInterrupt()
	defer cancel()
	built, err := Session.Build(ctx, s.buildOptions())
	if err != nil {
		return err
	}
	for _, note := range built.Notes {
		publishNote(request, note)
	}

	switch {
	case built.DeclareOnly:
		return nil
	case s.CellIsWasm:
		return s.ExecuteWasm(request)
	}
	return s.runProgram(request, count, built)
}

// publishNote shows a line that is not the program's. Notebook tests, also those that earlier releases
// generated, compare no output that has the key of a verdict, and take only a string for one.
func publishNote(request kernel.Message, note string) {
	_ = kernel.PublishDisplayData(request, kernel.Data{
		Data:     kernel.MIMEMap{"text/plain": "Note: " + note},
		Metadata: kernel.MIMEMap{"logbook_verdict": false},
	})
}

func (s *State) buildOptions() session.Options {
	options := session.Options{
		Output: s.BinaryPath(), IsTest: s.CellIsTest, AutoGet: s.AutoGet, Flags: s.GoBuildFlags,
	}
	if !s.CellIsWasm {
		return options
	}

	options.Output = filepath.Join(s.WasmDir, CompiledWasmName)
	options.Env = []string{"GOOS=js", "GOARCH=wasm"}
	forWasm := NewDeclarations()
	s.ExportWasmConstants(forWasm)
	for name, constant := range forWasm.Constants {
		options.Extra += fmt.Sprintf("const %s = %s\n", name, constant.ValueDefinition)
	}
	return options
}

func (s *State) runProgram(request kernel.Message, count int, built *session.Result) error {
	arguments := s.Args
	if s.CellIsTest && len(arguments) == 0 {
		arguments = built.TestArguments()
	}

	stream := func(name string, rewrite func(io.Writer) io.Writer) io.Writer {
		w := rewrite(kernel.NewJupyterStreamWriter(request, name))
		if s.CaptureFile == nil {
			return w
		}
		return io.MultiWriter(w, s.CaptureFile)
	}
	process := jpyexec.New(request, s.BinaryPath(), arguments...)
	process.WithStdout(stream(kernel.StreamStdout, built.Stdout))
	process.WithStderr(stream(kernel.StreamStderr, built.Stderr))
	process.ExecutionCount(count).UseNamedPipes(s.Comms).CaptureDisplayDataOutput(s.CaptureFile)

	if err := process.Exec(); err != nil {
		return err
	}
	if process.ExitError() != nil && request.Kernel().Interrupted.Load() {
		return errors.New("the cell was interrupted") // Exec has printed the signal
	}
	return process.ExitError()
}
