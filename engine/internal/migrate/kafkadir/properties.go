package kafkadir

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"unicode/utf16"
)

// Properties parses a Java properties file as Kafka does. A name ends at the first unescaped equals sign, colon or
// whitespace, a trailing backslash continues the line, and Java's character and Unicode escapes are decoded. Values
// are trimmed, and a byte order mark is ignored.
//
// Unlike Java, which decodes the file as Latin-1, it leaves non-ASCII bytes unchanged.
func Properties(file string) (map[string]string, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	data = bytes.TrimPrefix(data, []byte("\xef\xbb\xbf"))
	if bytes.IndexByte(data, 0) >= 0 {
		return nil, fmt.Errorf("%s is not UTF-8 text (it may be UTF-16); save it as UTF-8", file)
	}
	out := map[string]string{}
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data)), "\n")
	for i := 0; i < len(lines); i++ {
		line, first := strings.TrimLeft(lines[i], propertyWhitespace), i+1
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		for hasContinuation(line) {
			line = line[:len(line)-1]
			i++
			if i == len(lines) {
				break
			}
			line += strings.TrimLeft(lines[i], propertyWhitespace)
		}
		name, value := cutProperty(line)
		if name, err = unescape(name); err == nil {
			value, err = unescape(value)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot parse properties file %s, line %d: %w", file, first, err)
		}
		out[name] = strings.TrimSpace(value)
	}
	return out, nil
}

// propertyWhitespace lists the characters that java.util.Properties treats as whitespace.
const propertyWhitespace = " \t\f"

// hasContinuation reports whether line ends in an unescaped backslash.
func hasContinuation(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// cutProperty splits a line into name and value. The separator is whitespace, "=" or ":".
func cutProperty(line string) (name, value string) {
	for i := 0; i < len(line); i++ {
		switch {
		case line[i] == '\\':
			i++
		case strings.IndexByte("=:"+propertyWhitespace, line[i]) >= 0:
			value = strings.TrimLeft(line[i:], propertyWhitespace)
			if value != "" && (value[0] == '=' || value[0] == ':') {
				value = value[1:]
			}
			return line[:i], value
		}
	}
	return line, ""
}

// unescape decodes backslash escapes.
func unescape(s string) (string, error) {
	if !strings.Contains(s, `\`) {
		return s, nil
	}
	var out strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' || i+1 == len(s) {
			out.WriteByte(s[i])
			continue
		}
		i++
		switch s[i] {
		case 't':
			out.WriteByte('\t')
		case 'n':
			out.WriteByte('\n')
		case 'r':
			out.WriteByte('\r')
		case 'f':
			out.WriteByte('\f')
		case 'u':
			var units []uint16
			for at := i - 1; strings.HasPrefix(s[at:], `\u`); at += 6 { // a surrogate pair takes two escapes
				n, err := strconv.ParseUint(s[at+2:min(at+6, len(s))], 16, 16)
				if err != nil || at+6 > len(s) {
					return "", fmt.Errorf(`invalid escape %q: expected four hexadecimal digits after \u`, s[at:min(at+6, len(s))])
				}
				units, i = append(units, uint16(n)), at+5
				if !utf16.IsSurrogate(rune(n)) || len(units) == 2 {
					break
				}
			}
			out.WriteString(string(utf16.Decode(units)))
		default:
			out.WriteByte(s[i])
		}
	}
	return out.String(), nil
}
