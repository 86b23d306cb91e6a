package main

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"logbook/engine/internal/clients/liveinput"
	"logbook/engine/internal/schedule"
)

// inputFile is a file, a pipe or a terminal that produce reads.
type inputFile struct {
	io.Reader
	name string // as it was typed; - is standard input
}

// label prefixes err with the file's name, unless the input is standard input.
func (f inputFile) label(err error) error {
	if f.name == "-" {
		return err
	}
	return fmt.Errorf("%s: %w", f.name, err)
}

// openInputs opens the named files. After an error, it returns those that it has opened.
func openInputs(cmd *cobra.Command, names []string) (inputs []inputFile, _ error) {
	for _, name := range names {
		path, err := expandHome(name)
		if err != nil {
			return inputs, usageError{err}
		}
		if name == "-" || liveinput.IsNamedBy(cmd.InOrStdin(), path) {
			inputs = append(inputs, inputFile{cmd.InOrStdin(), name})
			continue
		}

		// Opening a FIFO waits for a writer.
		f, err := schedule.Interruptibly(cmd.Context(), func() (*os.File, error) { return os.Open(path) })
		if err != nil {
			return inputs, err
		}
		inputs = append(inputs, inputFile{f, name})

		if info, err := f.Stat(); err == nil && info.IsDir() {
			return inputs, fmt.Errorf("%s is a directory; %w", name, errNothingStored)
		}
	}
	return inputs, nil
}

func closeInputs(cmd *cobra.Command, inputs []inputFile) {
	for _, in := range inputs {
		if in.Reader != cmd.InOrStdin() {
			in.Reader.(*os.File).Close()
		}
	}
}

// totalSize returns the number of bytes in the inputs, or -1 if that is unknown.
func totalSize(inputs []inputFile) (total int64) {
	for _, in := range inputs {
		info, err := asRegularFile(in.Reader).Stat() // fails for nil
		if err != nil {
			return -1
		}
		total += info.Size()
	}
	return total
}

// asRegularFile returns the reader as an *os.File if it is a regular file, which can be read twice.
// Otherwise it returns nil.
func asRegularFile(in io.Reader) *os.File {
	f, ok := in.(*os.File)
	if !ok {
		return nil
	}
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return f
}
