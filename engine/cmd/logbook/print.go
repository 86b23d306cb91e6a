package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf8"

	"logbook/engine/wire"
)

// print writes v as JSON if --json is set. Otherwise the callback writes plain text, whose tab-separated columns are
// aligned.
func (o *globalFlags) print(w io.Writer, v any, text func(w io.Writer)) error {
	if o.json {
		return json.NewEncoder(w).Encode(v)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	text(escapingWriter{t})
	return t.Flush()
}

// escapingWriter writes control characters as \xNN, so that client-chosen names cannot inject terminal escape
// sequences.
type escapingWriter struct{ io.Writer }

func (v escapingWriter) Write(text []byte) (int, error) {
	needsEscape := func(r rune) bool { return unicode.IsControl(r) && r != '\t' && r != '\n' }
	if !bytes.ContainsFunc(text, needsEscape) {
		return v.Writer.Write(text)
	}
	var out []byte
	for _, r := range string(text) {
		if needsEscape(r) {
			out = fmt.Appendf(out, "\\x%02x", r)
		} else {
			out = utf8.AppendRune(out, r)
		}
	}
	_, err := v.Writer.Write(out)
	return len(text), err
}

func formatLeader(id wire.BrokerID) string {
	if id == 0 {
		return "nobody"
	}
	return fmt.Sprint(id)
}

func formatIDs(list []wire.BrokerID) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(list), " ", ","), "[]")
}
