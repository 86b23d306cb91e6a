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

// hideDirectives splits each raw string in which a line would be a command for go generate, which
// does not parse Go. Values and line numbers stay the same.
func hideDirectives(code string) string {
	const directive = "\n//go:generate"
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(code)), []byte(code), nil, 0)
	for {
		_, kind, text := s.Scan()
		if kind == token.EOF {
			return code
		}
		if kind == token.STRING && strings.Contains(text, directive) {
			split := strings.ReplaceAll(text, directive, "\n` + `"+directive[1:])
			code = strings.Replace(code, text, "("+split+")", 1)
		}
	}
}

// Quote returns a string as Go source that reads well in a diff.
func Quote(s string) string {
	if !strings.Contains(s, "\n") || !strconv.CanBackquote(strings.ReplaceAll(s, "\n", "")) {
		return strconv.Quote(s)
	}
	return "`" + s + "`"
}

func quoteAll(list []string) string {
	var quoted []string
	for _, s := range list {
		quoted = append(quoted, Quote(s))
	}
	return strings.Join(quoted, ", ")
}
