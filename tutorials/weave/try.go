package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"logbook/internal/notebook/nbtest"
)

var testFunction = regexp.MustCompile(`(?m)^func (Test\w*)\(`)

// try runs the cells of a reader's copy of a lesson, as the lesson's test would, and shows their
// output. The arguments are the file, and optionally the number of the last cell to run.
func (o *options) try(args []string) error {
	if len(args) < 1 || len(args) > 2 {
		return errors.New("usage: weave -try FILE [CELL]")
	}
	data, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	l := &lesson{file: args[0]}
	if err := l.parse(strings.ReplaceAll(string(data), "\r\n", "\n")); err != nil {
		return err
	}

	first, last := 1, len(l.cells())
	if len(args) == 2 {
		if last, err = strconv.Atoi(args[1]); err != nil || last < 1 || last > len(l.cells()) {
			return fmt.Errorf("%s has no cell %q; choose one from 1 to %d", l.file, args[1], len(l.cells()))
		}
		first = last
	}
	program, err := l.program(first, last)
	if err != nil {
		return err
	}
	return o.runProgram(program)
}

// program returns a command that shows the cells from first to last. It runs the earlier ones too,
// except their tests, which create their own state.
func (l *lesson) program(first, last int) (string, error) {
	t := &tangler{lesson: l, names: map[string]string{}, imports: runnerImports()}
	for _, c := range l.cells()[:last] {
		decls, body, line, err := c.split()
		if err != nil {
			return "", fmt.Errorf("%s: %w", l.position(c.block), err)
		}
		if err := t.addDeclarations(decls, c.line); err != nil {
			return "", err
		}

		if c.isTest() && c.number >= first {
			body = "cell.RunTests([]testing.InternalTest{"
			for _, test := range testFunction.FindAllStringSubmatch(decls, -1) {
				body += fmt.Sprintf("{Name: %q, F: %[1]s},", test[1])
			}
			body += "})"
		}
		if strings.TrimSpace(body) != "" || c.number == last {
			fmt.Fprintf(&t.cells, "{Number: %d, Body: cell%02[1]d, Source: %q},\n", c.number, c.heading)
			fmt.Fprintf(&t.decls, "func cell%02d() {\n//line README.md:%d\n%s\n}\n\n", c.number, max(line, 1), body)
		}
	}

	file, err := filepath.Abs(l.file)
	if err != nil {
		return "", err
	}
	code := fmt.Sprintf("func main() {\ncell.Show(%d, []*cell.Cell{\n%s})\n}\n\n%s", first, &t.cells, &t.decls)
	code = strings.ReplaceAll(code, "//line README.md:", "//line "+file+":")
	imports, err := nbtest.FixImports(t.imports, code)
	return "package main\n\n" + nbtest.ImportBlock(imports) + code, err
}

func (o *options) runProgram(source string) error {
	dir, err := os.MkdirTemp("", "logbook-cells-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // Ctrl-C ends only the commands below

	file, program := filepath.Join(dir, "main.go"), filepath.Join(dir, "cells")
	if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
		return err
	}
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, file).CombinedOutput(); err != nil {
		return fmt.Errorf("the cells do not compile:\n%s", strings.TrimSpace(strings.TrimPrefix(string(out), "# command-line-arguments")))
	}

	cmd := exec.Command(program)
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Join(o.root, "mine"), os.Stdout, os.Stderr
	if cmd.Run() != nil {
		return errors.New("not all cells succeeded")
	}
	return nil
}
