package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// A directive is a line of prose of the form <!-- name arguments -->.
type directive struct {
	args  string
	line  int      // 1-based line number in the source
	after []string // the lines that follow it, up to the next cell
}

// directives returns the directives of one name.
func (l *lesson) directives(name string) []directive {
	var out []directive
	for _, b := range l.blocks {
		if b.kind != prose {
			continue
		}
		lines := strings.Split(b.text, "\n")
		for i, line := range lines {
			if args, ok := strings.CutPrefix(line, "<!-- "+name+" "); ok {
				out = append(out, directive{strings.TrimSuffix(strings.TrimSpace(args), "-->"), b.line + i, lines[i+1:]})
			}
		}
	}
	return out
}

var argument = regexp.MustCompile(`"(\\.|[^"\\])*"|` + "`[^`]*`" + `|\S+`)

// fields splits the arguments at spaces, and unquotes Go string literals.
func (d directive) fields() ([]string, error) {
	fields := argument.FindAllString(d.args, -1)
	for i, f := range fields {
		if f[0] != '"' && f[0] != '`' {
			continue
		}
		var err error
		if fields[i], err = strconv.Unquote(f); err != nil {
			return nil, fmt.Errorf("%s is not a Go string literal", f)
		}
	}
	return fields, nil
}
