package testcontrol

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"
)

var closingBrackets = map[byte]string{'"': `"`, '\'': "'", '{': "}", '[': "]"}

// splitCommand splits a line at white space. An argument that contains white space is a JSON object or array, which is
// kept as it is, or is in quotes, which are removed. Any other argument is taken literally, quotes included.
func splitCommand(line string) (words []string, err error) {
	for line = strings.TrimSpace(line); line != ""; {
		word := strings.Fields(line)[0]
		size := len(word)
		if closing := closingBrackets[line[0]]; closing != "" {
			var value json.RawMessage
			err := json.NewDecoder(strings.NewReader(line)).Decode(&value)
			if err != nil && closing == "'" {
				value = []byte(line[:strings.Index(line[1:], closing)+2])
			}
			rest := line[len(value):]
			switch {
			case len(value) > size && closing == `"` && !utf8.Valid(value):
				return nil, fmt.Errorf("the JSON string %.40q is not UTF-8; put it in single quotes, or send it percent-encoded over HTTP", value)
			case errors.Is(err, io.ErrUnexpectedEOF) && len(line) > size:
				return nil, fmt.Errorf("the argument %.40s has no closing %s; to send it as it is, put it in single quotes", line, closing)
			case len(value) > size && (rest == "" || strings.TrimSpace(rest[:1]) == ""):
				word, size = unquoteArgument(value), len(value)
			case len(value) != size && !strings.HasSuffix(word[1:], closing) && strings.Contains(line[size:], closing):
				return nil, fmt.Errorf(`cannot tell where the argument %.40s ends; write it as valid JSON, or as a JSON string such as "a b"`, word)
			}
		}
		words, line = append(words, word), strings.TrimSpace(line[size:])
	}
	return words, nil
}

// unquoteArgument removes the quotes from a JSON string or from text in single quotes.
func unquoteArgument(value []byte) string {
	var text string
	switch {
	case value[0] == '\'':
		return string(value[1 : len(value)-1])
	case json.Unmarshal(value, &text) == nil:
		return text
	}
	return string(value)
}

// splitPath returns a command and its arguments. An empty segment is an empty key or value in the commands that produce,
// and is ignored in the others. A slash at the end counts only if a required argument would be missing without it.
func splitPath(escaped string) []string {
	words := strings.Split(strings.TrimLeft(escaped, "/"), "/")
	for i, word := range words {
		words[i], _ = url.PathUnescape(word) // cannot fail, because the word comes from URL.EscapedPath
	}
	c, ok := findCommand(words[0])
	if !ok || !strings.HasPrefix(c.name(), "produce") {
		return slices.DeleteFunc(words, func(word string) bool { return word == "" })
	}
	required, _, _ := strings.Cut(c.usage, "[")
	if last := len(words) - 1; words[last] == "" && last >= len(strings.Fields(required)) {
		return words[:last]
	}
	return words
}
