package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const (
	quoteEnd = "<!-- /quote -->"
	// maxQuoteLines keeps a quote on one screen.
	maxQuoteLines = 25
)

// updateQuotes extracts a lesson's quotes again, and returns the updated lesson. With -check or -test, it verifies them instead.
func (o *options) updateQuotes(l *lesson) (*lesson, error) {
	data, err := os.ReadFile(filepath.Join(o.root, l.file))
	if err != nil {
		return nil, err
	}
	lines := strings.Split(string(data), "\n")
	for _, d := range slices.Backward(l.directives("quote")) { // in reverse, so that earlier line numbers stay valid
		want, err := o.renderQuote(d)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", l.file, d.line, err)
		}
		old := 0 // a new directive has no text yet
		if len(d.after) > 0 && d.after[0] == fence+"go quote" {
			old = slices.IndexFunc(d.after, func(line string) bool { return strings.HasPrefix(line, "<!-- ") }) + 1
			if old == 0 || d.after[old-1] != quoteEnd {
				return nil, fmt.Errorf("%s:%d: the quote does not end with %s", l.file, d.line, quoteEnd)
			}
		}
		if (o.check || o.test) && !slices.Equal(d.after[:old], want) {
			return nil, fmt.Errorf("%s:%d: the quote differs from the code; run go run ./tutorials/weave %s, and reread the text around it", l.file, d.line, l.name)
		}
		lines = slices.Replace(lines, d.line, d.line+old, want...)
	}
	if err := o.write(l.file, []byte(strings.Join(lines, "\n"))); err != nil {
		return nil, err
	}
	return readLesson(o.root, l.name)
}

// renderQuote returns the Markdown lines that follow a quote directive.
func (o *options) renderQuote(d directive) ([]string, error) {
	args, err := d.fields()
	if err != nil {
		return nil, err
	}
	if len(args) < 2 || len(args)%2 != 0 {
		return nil, errors.New(`a quote has the form: quote PATH NAME [from "TEXT"] [to "TEXT"]`)
	}
	file, source, err := o.findDeclaration(args[0], args[1])
	if err != nil {
		return nil, err
	}
	quoted, err := selectLines(source, args[2:])
	if err != nil {
		return nil, fmt.Errorf("%s in %s: %w", args[1], file, err)
	}
	if len(quoted) > maxQuoteLines {
		return nil, fmt.Errorf("the quote of %s has %d lines; select at most %d with from and to", args[1], len(quoted), maxQuoteLines)
	}
	caption := fmt.Sprintf("From `%s` in [%s](../../%s).", args[1], file, file)
	return slices.Concat([]string{fence + "go quote"}, unindent(quoted), []string{fence, "", caption, "", quoteEnd}), nil
}

// findDeclaration returns the file and lines of a declaration, with its doc comment. place is a Go file or a package's directory.
func (o *options) findDeclaration(place, name string) (file string, lines []string, err error) {
	pattern := place
	if path.Ext(place) != ".go" {
		pattern += "/[^.]*.go"
	}
	files, err := fs.Glob(os.DirFS(o.root), path.Clean(pattern))
	if err != nil {
		return "", nil, err
	}
	for _, f := range files {
		if pattern != place && strings.HasSuffix(f, "_test.go") {
			continue
		}
		data, err := os.ReadFile(filepath.Join(o.root, f))
		if err != nil {
			return "", nil, err
		}
		fset := token.NewFileSet()
		parsed, err := parser.ParseFile(fset, f, data, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return "", nil, err
		}
		for _, d := range parsed.Decls {
			if slices.Contains(declaredNames(d), name) {
				first, last := fset.Position(startOf(d)).Line, fset.Position(d.End()).Line
				return f, strings.Split(string(data), "\n")[first-1 : last], nil
			}
		}
	}
	return "", nil, fmt.Errorf("%s does not declare %s; a method is written Type.Method", place, name)
}

// startOf returns the position of a declaration, or of its doc comment.
func startOf(d ast.Decl) token.Pos {
	if doc := docOf(d); doc != nil {
		return doc.Pos()
	}
	return d.Pos()
}

// selectLines returns the ranges of lines that the arguments from and to select, with an ellipsis for each gap.
func selectLines(lines, args []string) ([]string, error) {
	var out []string
	next := 0 // the line after the previous range
	find := func(text string, from int) (int, error) {
		i := slices.IndexFunc(lines[from:], func(line string) bool { return strings.Contains(line, text) })
		if i < 0 {
			return 0, fmt.Errorf("no line from the expected place on contains %q", text)
		}
		return from + i, nil
	}
	for out == nil || len(args) > 0 {
		if len(args) > 0 && args[0] != "from" && (args[0] != "to" || out != nil) {
			return nil, fmt.Errorf("unexpected %q; expected from", args[0])
		}
		first, last := 0, len(lines)-1
		var err error
		if len(args) > 0 && args[0] == "from" {
			if first, err = find(args[1], next); err != nil {
				return nil, err
			}
			args = args[2:]
		}
		if len(args) > 0 && args[0] == "to" {
			if last, err = find(args[1], first); err != nil {
				return nil, err
			}
			args = args[2:]
		}
		for last < len(lines)-1 && openBrackets(lines[first:last+1]) > 0 {
			last++
		}
		if out != nil && first > next {
			out = append(out, indentOf(lines[first])+"// …")
		}
		out, next = append(out, lines[first:last+1]...), last+1
	}
	return out, nil
}

// openBrackets counts the braces and parentheses that lines open and do not close.
func openBrackets(lines []string) (n int) {
	src := []byte(strings.Join(lines, "\n"))
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(src)), src, nil, 0)
	for {
		switch _, t, _ := s.Scan(); t {
		case token.LBRACE, token.LPAREN:
			n++
		case token.RBRACE, token.RPAREN:
			n = max(n-1, 0)
		case token.EOF:
			return n
		}
	}
}

func indentOf(line string) string { return line[:len(line)-len(strings.TrimLeft(line, "\t"))] }

// unindent removes the indentation that all lines share.
func unindent(lines []string) []string {
	common := indentOf(lines[0])
	for _, line := range lines {
		common = min(common, indentOf(cmp.Or(line, common)))
	}
	out := make([]string, len(lines))
	for i, line := range lines {
		out[i] = strings.TrimPrefix(line, common)
	}
	return out
}
