// Cellcheck repairs the program that GoNB has composed for a cell, or refuses the cell.
// notebooks/kernel/bin/go runs it in GoNB's temporary directory, before each build:
//
//	cellcheck main.go
//
// It rewrites that file, keeps GoNB's version as composed.txt, and writes history.next. If the
// program compiles, the caller renames history.next to history.json.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"logbook/internal/nbtest"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: cellcheck main.go")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(file string) error {
	log, err := os.ReadFile(".gonb.log")
	if err != nil {
		return fmt.Errorf("reading the cell from GoNB's log: %w; restart the kernel", err)
	}
	cell, err := lastCell(log)
	if err != nil {
		return err
	}
	composed, err := os.ReadFile(file)
	if err != nil {
		return err
	}

	// There is no history before the first build. %reset renames it.
	b := nbtest.Build{Cell: cell, Program: string(composed)}
	if b.History, err = os.ReadFile("history.json"); err != nil {
		b.History, _ = os.ReadFile("history.old")
		b.MayBeReset = true
	}
	program, history, err := b.Repair()
	if err != nil {
		return err
	}

	return errors.Join(
		os.Rename(file, "composed.txt"),
		os.WriteFile(file, []byte(program), 0o600),
		os.WriteFile("history.next", history, 0o600))
}

var (
	loggedCell = regexp.MustCompile(`^I\d+ [^"]* ExecuteCell: \[`)
	errNoCell  = errors.New("GoNB has not logged the cell, so it cannot be checked; restart the kernel")
)

// lastCell returns the last cell in GoNB's log, which has its lines as %q prints them.
func lastCell(log []byte) (string, error) {
	for len(log) > 0 {
		start := bytes.LastIndexByte(log[:len(log)-1], '\n') + 1
		if prefix := loggedCell.Find(log[start:]); prefix != nil {
			return unquoteLines(string(log[start+len(prefix):]))
		}
		log = log[:start]
	}
	return "", errNoCell
}

func unquoteLines(list string) (string, error) {
	var lines []string
	for !strings.HasPrefix(list, "]") {
		quoted, err := strconv.QuotedPrefix(list)
		if err != nil {
			return "", errNoCell
		}
		line, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		lines = append(lines, line)
		list = strings.TrimPrefix(list[len(quoted):], " ")
	}
	return strings.Join(lines, "\n"), nil
}
