// Package envfile parses files of NAME=value lines, such as the profiles of the logbook command.
package envfile

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode"
)

// Assignment is a NAME=value line in a profile.
type Assignment struct {
	Name, Value string
	Line        int
}

// parser parses a profile. Its errors give line numbers but never values, which may be secrets.
type parser struct {
	lines []string
	at    int               // index of the current line
	above map[string]string // variables set on earlier lines
}

// Parse parses NAME=value lines in shell or Docker env-file syntax. Single-quoted values are literal. Elsewhere,
// $NAME and ${NAME} expand variables set earlier in the file, and any other $ is literal.
func Parse(text string) ([]Assignment, error) {
	p := parser{lines: strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n"), above: map[string]string{}}
	var out []Assignment
	first := map[string]int{}
	for ; p.at < len(p.lines); p.at++ {
		line := TrimBlanks(p.lines[p.at])
		if line == "" || line[0] == '#' {
			continue
		}
		a := Assignment{Line: p.at + 1}
		var err error
		if a.Name, a.Value, err = p.parseAssignment(p.lines[p.at]); err != nil {
			return nil, fmt.Errorf("line %d: %w", a.Line, err)
		}
		if n := first[a.Name]; n > 0 && p.above[a.Name] != a.Value {
			return nil, fmt.Errorf("line %d sets %s to a different value than line %d; remove one of them", a.Line, a.Name, n)
		}
		first[a.Name], p.above[a.Name] = a.Line, a.Value
		out = append(out, a)
	}
	return out, nil
}

// TrimBlanks trims whitespace, including zero-width spaces and the byte-order marks of joined files.
func TrimBlanks(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' })
}

var (
	variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.]*$`)
	// expansionOperator matches shell parameter expansions such as ${NAME:-default}.
	expansionOperator = regexp.MustCompile(`^\$\{([A-Za-z_][A-Za-z0-9_]*)[-:=?+#%/^,][^}]*\}`)
	// secondAssignment detects a line that sets two variables, such as "LOGBOOK_HOST=a LOGBOOK_PORT=1".
	secondAssignment = regexp.MustCompile(`\s(LOGBOOK_[A-Z_]+)=`)
	dollar           = regexp.MustCompile(`^\\?\$(\{[A-Za-z0-9_]+\}|[A-Z0-9_]+)?`)
)

// parseAssignment parses one assignment, consuming further lines if a quoted value spans them.
func (p *parser) parseAssignment(line string) (name, value string, err error) {
	at := strings.IndexAny(line, "=:")
	if at < 0 {
		return "", "", errors.New("expected NAME=value")
	}
	name = TrimBlanks(line[:at])
	for _, word := range []string{"export", "set"} { // accept sh and cmd.exe syntax
		if rest, ok := strings.CutPrefix(name, word); ok && rest != TrimBlanks(rest) {
			name = TrimBlanks(rest)
		}
	}
	if equivalent, ok := kafkaClientProperties[name]; ok {
		return "", "", fmt.Errorf("the Kafka client property %s is not supported here; use %s", name, equivalent)
	}
	if !variableName.MatchString(name) {
		return "", "", fmt.Errorf("expected NAME=value; the name before %q may contain only letters, digits and _", line[at])
	}
	value = line[at+1:]
	trimmed := TrimBlanks(value)
	if trimmed == "" {
		return name, "", nil
	}
	switch quote := trimmed[0]; {
	case quote == '\'' || quote == '"':
		_, rest, _ := strings.Cut(value, trimmed[:1]) // unlike trimmed, with its trailing blanks
		value, err = p.readQuoted(rest, quote)
		if err == nil && quote == '"' {
			value, err = p.expand(value, true)
		}
		return name, value, err
	case strings.ContainsRune("“”„‘’‚«»", []rune(trimmed)[0]):
		return "", "", errors.New("the value has typographic quotes; use plain ASCII quotes")
	}
	for i, r := range value { // # starts a comment only after whitespace
		if r == '#' && i > 0 && value[:i] != strings.TrimRightFunc(value[:i], unicode.IsSpace) {
			value = value[:i]
			break
		}
	}
	if second := secondAssignment.FindStringSubmatch(value); second != nil {
		return "", "", fmt.Errorf("a second variable, %s, is set on the same line; put each variable on its own line", second[1])
	}
	value, err = p.expand(TrimBlanks(value), false)
	return name, value, err
}

// readQuoted reads a value up to its closing quote, which may be on a later line.
func (p *parser) readQuoted(rest string, quote byte) (string, error) {
	for text := ""; ; {
		for i := 0; i < len(rest); i++ {
			switch {
			case rest[i] == '\\' && i+1 < len(rest) && (quote == '"' || rest[i+1] == quote):
				i++
			case rest[i] == quote:
				if after := TrimBlanks(rest[i+1:]); after != "" && after[0] != '#' {
					return "", errors.New("unexpected text after the closing quote; escape a quote inside a value as \\\"")
				}
				return text + rest[:i], nil
			}
		}
		p.at++
		if p.at == len(p.lines) {
			return "", fmt.Errorf("the quoted value has no closing %c", quote)
		}
		text, rest = text+rest+"\n", p.lines[p.at]
	}
}

// expand substitutes previously set variables and interprets escapes.
func (p *parser) expand(value string, quoted bool) (string, error) {
	if n := len(value); n > 2 && (value[0] == '`' && value[n-1] == '`' || strings.HasPrefix(value, "$(") && value[n-1] == ')') {
		return "", errors.New("command substitution is not supported; paste the command's output, or use single quotes for a literal value")
	}
	var out strings.Builder
	for value != "" {
		switch {
		case quoted && value[0] == '\\' && len(value) > 1 && value[1] != '$':
			switch value[1] {
			case 'n':
				out.WriteByte('\n')
			case 'r':
				out.WriteByte('\r')
			case '\\', '"':
				out.WriteByte(value[1])
			default: // as in a shell, any other backslash is literal
				out.WriteString(value[:2])
			}
			value = value[2:]
			continue
		case value[0] != '$' && value[0] != '\\':
			out.WriteByte(value[0])
			value = value[1:]
			continue
		}
		if o := expansionOperator.FindStringSubmatch(value); o != nil {
			return "", fmt.Errorf("shell operators such as ${NAME:-default} are not supported; write ${%s}, or use single quotes for a literal value", o[1])
		}
		found := dollar.FindStringSubmatch(value)
		if found == nil { // the backslash does not escape a $, so keep it
			out.WriteByte(value[0])
			value = value[1:]
			continue
		}
		value = value[len(found[0]):]
		name := strings.Trim(found[1], "{}")
		set, known := p.above[name]
		_, outside := os.LookupEnv(name)
		switch {
		case found[0][0] == '\\':
			out.WriteString(found[0][1:])
		case known:
			out.WriteString(set)
		case len(name) > 1 && outside || name != found[1]: // ${NAME}, or a $NAME that exists in the environment, was probably meant as a variable
			return "", fmt.Errorf("the value refers to the variable %s, which no earlier line sets; use single quotes for a literal $", name)
		default:
			out.WriteString(found[0])
		}
	}
	return out.String(), nil
}
