package nbtest

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// longLiterals holds the long outputs of a test until its code is final. Goimports, gofmt and vet
// would each make several copies of them.
type longLiterals []string

const (
	minLongLiteral = 4 << 10
	literalMark    = "`logbook: long literal %d%s`"
)

var markedLiteral = regexp.MustCompile("`logbook: long literal (\\d+)\n?`")

// quote is like Quote, but returns a mark for a long string.
func (l *longLiterals) quote(s string) string {
	if len(s) < minLongLiteral {
		return Quote(s)
	}

	// Gofmt aligns the fields around a literal only if that has one line.
	lineBreak := ""
	if isRaw(s) {
		lineBreak = "\n"
	}
	*l = append(*l, s)
	return fmt.Sprintf(literalMark, len(*l)-1, lineBreak)
}

// expand replaces the marks in a file.
func (l longLiterals) expand(file []byte) []byte {
	size := len(file)
	for _, s := range l {
		size += len(s) + len(s)/16 // for some escapes
	}

	out := make([]byte, 0, size)
	copied := 0
	for _, match := range markedLiteral.FindAllSubmatchIndex(file, -1) {
		i, err := strconv.Atoi(string(file[match[2]:match[3]]))
		if err != nil || i >= len(l) {
			continue
		}
		out = append(out, file[copied:match[0]]...)
		copied = match[1]

		switch s := l[i]; {
		case !isRaw(s):
			out = strconv.AppendQuote(out, s)
		case strings.Contains(s, generateDirective):
			out = append(out, hideDirectives(Quote(s))...)
		default:
			out = append(append(append(out, '`'), s...), '`')
		}
	}
	return append(out, file[copied:]...)
}
