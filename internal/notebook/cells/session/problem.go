package session

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// A problem is one error of a build.
type problem struct {
	message string
	source  string // the line that it is about; empty if that is not in the program
	row     int    // of that line in the program's file, from 1
	column  int    // in bytes, from 1; 0 if it is unknown
	origin
}

var (
	// paragraph matches a line of the go command's output, with the indented lines that follow it.
	paragraph = regexp.MustCompile(`(?m)^\S.*(\n[\t ].*)*`)
	// needless matches the name of the cell's package, and an error that only follows from another.
	needless = regexp.MustCompile(`^(# |FAIL\t)\[?(gonb_|command-line-arguments)|unknown type`)
)

// problems returns the errors in the go command's output.
func (e *buildError) problems() (list []problem) {
	// The go command shortens a path if it can, and prints the rest of it unquoted.
	dir, name := filepath.Split(e.file.built)
	path := `(?:(?:\./)?|.*/` + regexp.QuoteMeta(filepath.Base(dir)) + `/)` + regexp.QuoteMeta(name)
	start := regexp.MustCompile(`^` + path + `:(\d+)(?::(\d+))?: `)
	reference := regexp.MustCompile(`(\t| at )` + path + `:(\d+)(?::\d+)?`)

	for _, text := range paragraph.FindAllString(e.output, -1) {
		p := problem{message: text}
		if at := start.FindStringSubmatch(text); at != nil {
			p.message = text[len(at[0]):]
			p.row, _ = strconv.Atoi(at[1])
			p.column, _ = strconv.Atoi(at[2])
			p.origin = e.file.origin(p.row)
		}
		if 0 < p.row && p.row <= len(e.file.lines) {
			p.source = e.file.lines[p.row-1]
		}

		p.message = reference.ReplaceAllStringFunc(p.message, func(text string) string {
			match := reference.FindStringSubmatch(text)
			row, _ := strconv.Atoi(match[2])
			switch o := e.file.origin(row); {
			case o.from == nil:
				return match[1] + "an import"
			case p.from != nil && o.from.Cell == p.from.Cell:
				return fmt.Sprint(match[1], "line ", o.line)
			}
			return match[1] + "another cell"
		})

		isRepeat := strings.HasPrefix(p.message, "undefined: ") &&
			slices.ContainsFunc(list, func(other problem) bool {
				return other.message == p.message && other.from == p.from
			})
		if !isRepeat && !needless.MatchString(text) {
			list = append(list, p)
		}
	}
	return list
}

// String returns the message above the source line and a caret.
func (p problem) String() string {
	text := p.message
	if p.from != nil && p.from.Keys[0] != "main" {
		text = "in " + p.from.DisplayName() + ": " + text
	}
	if strings.TrimSpace(p.source) == "" {
		return text
	}

	const indent = "    "
	show := func(s string) string { return strings.ReplaceAll(strings.TrimLeft(s, " \t"), "\t", indent) }
	text += "\n" + indent + strings.TrimRight(show(p.source), " ")
	if p.column > 0 {
		before := show(p.source[:min(p.column-1, len(p.source))])
		text += "\n" + indent + strings.Repeat(" ", utf8.RuneCountInString(before)) + "^"
	}
	return text
}

// report returns the problems, with a hint below the one at an index.
func report(problems []problem, hint string, at int) error {
	var parts []string
	for _, p := range problems {
		parts = append(parts, p.String())
	}
	if hint != "" {
		parts = slices.Insert(parts, at+1, "Hint: "+hint)
	}
	return errors.New(strings.Join(parts, "\n"))
}
