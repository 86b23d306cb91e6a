package handout

import (
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"slices"

	"logbook/internal/notebook/grading"
	"logbook/internal/notebook/ipynb"
)

// digestKey marks a copy. It is not ipynb.DigestKey, so that neither this package nor the course
// replaces the other's notebooks.
const digestKey = "logbook_handout"

// These are the paths of the metadata that a copy keeps. Any other field can hold a solution, as the
// state of widgets and the cell history of some editors do.
var (
	notebookFields = []string{
		"/kernelspec/display_name", "/kernelspec/language", "/kernelspec/name",
		"/language_info/file_extension", "/language_info/mimetype", "/language_info/name",
	}
	cellFields = []string{
		"/deletable", "/editable", "/jp-MarkdownHeadingCollapsed",
		"/jupyter/source_hidden", "/slideshow/slide_type",
	}
)

func isRemoved(c ipynb.Cell) bool {
	return c.HasTag(grading.SolutionTag) || c.HasTag(grading.HiddenTag)
}

// strip returns the student's copy.
func strip(n *ipynb.Notebook) *ipynb.Notebook {
	stripped := &ipynb.Notebook{Metadata: pick(n.Metadata, "/", notebookFields), Major: n.Major, Minor: n.Minor}
	for _, c := range n.Cells {
		if !isRemoved(c) {
			stripped.Cells = append(stripped.Cells, stripCell(c))
		}
	}
	stripped.Metadata[digestKey] = digest(stripped)
	return stripped
}

func stripCell(c ipynb.Cell) ipynb.Cell {
	stripped := ipynb.Cell{Type: c.Type, ID: c.ID, Source: c.Source, Metadata: pick(c.Metadata, "/", cellFields)}
	if c.Tags() != nil {
		stripped.Metadata["tags"] = c.Metadata["tags"]
	}

	// A picture can stay attached after its link is deleted or moved to another cell.
	stripped.Attachments = maps.Clone(c.Attachments)
	maps.DeleteFunc(stripped.Attachments, func(name string, _ json.RawMessage) bool { return !shows(c, name) })
	return stripped
}

// pick returns the strings and booleans at some paths, of an object whose own path is at.
func pick(object map[string]any, at string, paths []string) map[string]any {
	picked := map[string]any{}
	for key, value := range object {
		switch value := value.(type) {
		case string, bool:
			if slices.Contains(paths, at+url.PathEscape(key)) {
				picked[key] = value
			}
		case map[string]any:
			if inner := pick(value, at+url.PathEscape(key)+"/", paths); len(inner) > 0 {
				picked[key] = inner
			}
		}
	}
	return picked
}

var percentEscapes = regexp.MustCompile(`(%[[:xdigit:]]{2})+`)

// shows reports whether a cell links to its attachment.
func shows(c ipynb.Cell, attachment string) bool {
	decoded := percentEscapes.ReplaceAllStringFunc(string(c.Source), func(escaped string) string {
		s, _ := url.PathUnescape(escaped) // the pattern matches only valid escapes
		return s
	})
	link := regexp.MustCompile(`attachment:` + regexp.QuoteMeta(attachment) + `([\s)>"']|$)`)
	return c.Type != "code" && (link.MatchString(string(c.Source)) || link.MatchString(decoded))
}

// digest covers what a person edits. Running and saving a copy does not change it. It is stored in
// copies, so later releases must recognize it.
func digest(n *ipynb.Notebook) string {
	var parts []string
	for _, c := range n.Cells {
		if c.Source != "" {
			parts = append(parts, c.Type, string(c.Source))
			parts = append(parts, c.Tags()...)
		}
	}
	return ipynb.Digest(parts)
}
