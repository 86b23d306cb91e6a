package cells

import (
	"errors"
	"strings"
)

// ErrCommandInterrupted ends a cell whose shell command was interrupted. Notebooks store its text,
// by which their tests recognize such a cell.
var ErrCommandInterrupted = errors.New("the command was interrupted, so the cell ends here")

// CommentPrefix lets a command pass for a Go comment.
const CommentPrefix = "//gonb:"

// A Command is a line of a cell that starts with % or !, joined with its continuation lines.
type Command struct {
	Line, LastLine int // in the cell, from 1
	Text           string
}

// Magic returns the name, without its %, and the arguments of a command. The name of a shell
// command is empty.
func (c Command) Magic() (name string, args []string) {
	words := Words(c.Text[1:])
	if c.Text[0] != '%' || len(words) == 0 {
		return "", nil
	}
	return words[0], words[1:]
}

// Words splits a command at spaces outside double quotes. Inside them, a backslash escapes the next
// character. The NAME=VALUE of the command env is two words.
func Words(command string) []string {
	var words []string
	var word strings.Builder
	var started, quoted, escaped bool
	for _, r := range command {
		switch {
		case escaped:
			word.WriteString(strings.NewReplacer("n", "\n", "t", "\t").Replace(string(r)))
			escaped = false
		case r == '\\' && quoted:
			escaped = true
		case r == '"':
			started, quoted = true, !quoted
		case quoted || !strings.ContainsRune(" \t\r", r):
			word.WriteRune(r)
			started = true
		case started:
			words = append(words, word.String())
			word.Reset()
			started = false
		}
	}
	if started {
		words = append(words, word.String())
	}

	if len(words) == 2 && words[0] == "env" {
		if name, value, ok := strings.Cut(words[1], "="); ok && name != "" {
			return []string{"env", name, value}
		}
	}
	return words
}
