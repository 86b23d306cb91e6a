package lab

import (
	"fmt"
	"html"
	"strings"

	"github.com/janpfeifer/gonb/gonbui/protocol"

	"logbook/engine/record"
)

// ShowFrame shows a hexdump of an encoded frame (record batch), with each field named and decoded.
func ShowFrame(format record.Format, data []byte) { ShowFields(data, format.Annotate(data)) }

// ShowFields shows an annotated hexdump of any binary data, with one row per field.
func ShowFields(data []byte, fields []record.Field) {
	show(protocol.MIMETextHTML, hexdumpTable(data, fields), hexdumpText(data, fields))
}

const bytesPerLine = 16

// hexdumpText formats one line per field, wrapping long fields:
//
//	0000  00 00 00 19              record_length   25
func hexdumpText(data []byte, fields []record.Field) string {
	width := 0
	for _, f := range fields {
		width = max(width, len(f.Name))
	}
	var b strings.Builder
	for _, f := range fields {
		for at := f.Start; at < f.End || at == f.Start; at += bytesPerLine {
			line := fmt.Sprintf("%04x  %-47s", at, hexBytes(data[at:min(at+bytesPerLine, f.End)]))
			if at == f.Start {
				line += fmt.Sprintf("  %-*s  %s", width, f.Name, f.Value)
				if f.Note != "" {
					line += "  ← " + f.Note
				}
			}
			b.WriteString(strings.TrimRight(line, " ") + "\n")
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

func hexBytes(b []byte) string { return fmt.Sprintf("% x", b) }

// fieldColors are pale enough for black text on them, in light and dark themes alike.
var fieldColors = []string{"#cfe3ff", "#d6f5d6", "#ffe9b8", "#f3d3f5", "#d2f2f0", "#ffd9cc", "#e3dcff", "#eef0c0"}

func hexdumpTable(data []byte, fields []record.Field) string {
	var b strings.Builder
	b.WriteString(`<table style="border-collapse:collapse;font-family:monospace;font-size:13px;color:#111;background:#fff">`)
	cell := func(style, text string) {
		fmt.Fprintf(&b, `<td style="text-align:left;padding:2px 6px;%s">%s</td>`, style, text)
	}
	for i, f := range fields {
		style := "background:" + fieldColors[i%len(fieldColors)]
		if f.Note != "" {
			style = "background:#ff8f8f;font-weight:bold"
		}
		b.WriteString("<tr>")
		cell("color:#666;background:#fff;vertical-align:top", fmt.Sprintf("%04x", f.Start))
		// The hex column shows between 4 and 16 bytes per line, depending on the screen width.
		cell(fmt.Sprintf("min-width:11ch;max-width:%dch;", 3*bytesPerLine)+style, hexBytes(data[f.Start:f.End]))
		// Long names wrap at <wbr/>, which, unlike a zero-width space, is not copied with the text.
		cell(style, strings.ReplaceAll(html.EscapeString(f.Name), "_", "_<wbr/>"))
		value := html.EscapeString(f.Value)
		if f.Note != "" {
			value += " ← " + html.EscapeString(f.Note)
		}
		cell("min-width:7em;max-width:36em;overflow-wrap:anywhere;"+style, value)
		b.WriteString("</tr>")
	}
	b.WriteString("</table>")
	return b.String()
}
