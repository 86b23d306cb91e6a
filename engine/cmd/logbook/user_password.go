package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/term"
	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"logbook/engine/internal/schedule"
)

// maxPassword is the maximum password length in bytes.
const maxPassword = 4096

// readPassword reads one line, without echo if in is a terminal.
func readPassword(ctx context.Context, in io.Reader, prompt io.Writer) (string, error) {
	var line string
	if isTerminal(in) {
		data, err := promptPassword(ctx, int(in.(*os.File).Fd()), prompt)
		if err != nil {
			return "", err
		}
		line = string(data)
	} else {
		var err error
		r := bufio.NewReader(transform.NewReader(io.LimitReader(in, 2*maxPassword), utf.BOMOverride(transform.Nop)))
		line, err = schedule.Interruptibly(ctx, func() (string, error) { return r.ReadString('\n') })
		if err != nil && err != io.EOF {
			return "", err
		}
		// Reject input with a second line. Check only the bytes already buffered, because another read could block.
		if more, _ := r.Peek(r.Buffered()); len(bytes.TrimSpace(more)) > 0 {
			return "", usageError{errors.New("the password must be a single line")}
		}
		if text := strings.TrimRight(line, "\r\n"); strings.TrimSpace(text) != text {
			fmt.Fprintln(prompt, "note: the surrounding whitespace is part of the password")
		}
	}
	switch line = strings.TrimRight(line, "\r\n"); {
	case line == "":
		return "", usageError{errors.New("there is no password on standard input")}
	case len(line) > maxPassword:
		return "", usageError{fmt.Errorf("the password has more than %d bytes", maxPassword)}
	case !utf8.ValidString(line):
		return "", usageError{errors.New("the password is not UTF-8; save the file as UTF-8")}
	case strings.ContainsFunc(line, func(r rune) bool { return unicode.IsControl(r) && r != '\t' }):
		return "", usageError{errors.New("the password contains a control character")}
	}
	return line, nil
}

// promptPassword reads a line from a terminal. It turns echo back on even if ctx ends first.
func promptPassword(ctx context.Context, fd int, prompt io.Writer) ([]byte, error) {
	state, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}
	defer func() { _ = term.Restore(fd, state) }() // fails only if the terminal is gone

	fmt.Fprint(prompt, "password: ")
	return schedule.Interruptibly(ctx, func() ([]byte, error) {
		defer fmt.Fprintln(prompt)
		return term.ReadPassword(fd)
	})
}
