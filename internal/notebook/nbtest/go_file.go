package nbtest

import (
	"go/scanner"
	"go/token"
	"strconv"
	"strings"
)

func goFile(preamble, code string) ([]byte, error) {
	return formatKeepingLines([]byte(preamble + "package main\n\n" + hideDirectives(code)))
}

const generateDirective = "\n//go:generate"

// hideDirectives splits each raw string in which a line would be a command for go generate, which
// does not parse Go. Values and line numbers stay the same.
func hideDirectives(code string) string {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(code)), []byte(code), nil, 0)
	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return code
		}
		if kind == token.STRING && strings.Contains(text, generateDirective) {
			split := strings.ReplaceAll(text, generateDirective, "\n` + `"+generateDirective[1:])
			code = strings.Replace(code, text, "("+split+")", 1)
		}
	}
}

// Quote returns a string as Go source that reads well in a diff.
func Quote(s string) string {
	if !isRaw(s) {
		return strconv.Quote(s)
	}
	return "`" + s + "`"
}

// isRaw reports whether a string has several lines, and fits in a raw string literal.
func isRaw(s string) bool {
	for line := range strings.SplitSeq(s, "\n") {
		if !strconv.CanBackquote(line) {
			return false
		}
	}
	return strings.Contains(s, "\n")
}

func quoteAll(list []string) string {
	var quoted []string
	for _, s := range list {
		quoted = append(quoted, Quote(s))
	}
	return strings.Join(quoted, ", ")
}
