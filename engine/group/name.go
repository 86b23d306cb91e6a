package group

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"logbook/engine/topic"
)

// maxName is the maximum length of a group name, in bytes.
const maxName = 249

// CheckName returns a *topic.NameError for an invalid group name. Group names are never used as file names, so the
// rules are looser than for topics.
func CheckName(name string) error {
	var reason string
	switch {
	case name == "":
		reason = "is empty"
	case len(name) > maxName:
		reason = fmt.Sprintf("is too long (%d bytes)", len(name))
	case !utf8.ValidString(name):
		reason = "is not UTF-8"
	case strings.ContainsFunc(name, unicode.IsControl):
		reason = "contains a control character"
	default:
		return nil
	}
	return &topic.NameError{What: "group", Name: name, Reason: reason, Want: fmt.Sprintf("1 to %d bytes of text", maxName)}
}
