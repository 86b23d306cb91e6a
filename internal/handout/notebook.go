package handout

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"logbook/internal/ipynb"
)

// A notebook has only the fields that a copy may keep. Any other field can hold a solution, as the
// state of widgets and the cell history of some editors do.
type notebook struct {
	Cells    []cell `json:"cells"`
	Metadata struct {
		Kernel struct {
			DisplayName string `json:"display_name"`
			Language    string `json:"language,omitempty"`
			Name        string `json:"name"`
		} `json:"kernelspec,omitzero"`
		Language struct {
			Extension string `json:"file_extension,omitempty"`
			MediaType string `json:"mimetype,omitempty"`
			Name      string `json:"name"`
		} `json:"language_info,omitzero"`

		// Digest marks a copy. It is not the digest of package ipynb, so that neither this package
		// nor the course replaces the other's notebooks.
		Digest string `json:"logbook_handout,omitempty"`
	} `json:"metadata"`
	Major int `json:"nbformat"`
	Minor int `json:"nbformat_minor"`
}

type cell struct {
	Attachments map[string]json.RawMessage `json:"attachments,omitempty"`
	Type        string                     `json:"cell_type"`
	Count       json.RawMessage            `json:"execution_count,omitempty"`
	ID          string                     `json:"id,omitempty"`
	Metadata    cellMetadata               `json:"metadata"`
	Outputs     json.RawMessage            `json:"outputs,omitempty"`
	Source      text                       `json:"source"`
}

type cellMetadata struct {
	Deletable *bool `json:"deletable,omitempty"`
	Editable  *bool `json:"editable,omitempty"`
	Collapsed bool  `json:"jp-MarkdownHeadingCollapsed,omitempty"`
	Jupyter   struct {
		SourceHidden bool `json:"source_hidden"`
	} `json:"jupyter,omitzero"`
	Slideshow struct {
		Type string `json:"slide_type"`
	} `json:"slideshow,omitzero"`
	Tags []string `json:"tags,omitempty"`

	// These are other tools' marks of a solution. They are only read.
	NBGrader struct{ Solution bool } `json:"nbgrader,omitzero"`
	Solution any                     `json:"solution,omitempty"`
}

// text is a string that is stored whole, or as a list of lines.
type text string

func (t *text) UnmarshalJSON(data []byte) error {
	var lines []string
	if json.Unmarshal(data, &lines) != nil {
		return json.Unmarshal(data, (*string)(t))
	}
	*t = text(strings.Join(lines, ""))
	return nil
}

func (t text) MarshalJSON() ([]byte, error) {
	return encode(slices.AppendSeq([]string{}, strings.Lines(string(t))))
}

// encode formats JSON as Jupyter does.
func encode(v any) ([]byte, error) {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	e.SetIndent("", " ")
	err := e.Encode(v)
	return out.Bytes(), err
}

func readNotebook(path string) (*notebook, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	var n notebook
	err = json.Unmarshal(bytes.TrimPrefix(data, []byte("\uFEFF")), &n)
	switch {
	case !utf8.Valid(data):
		err = errors.New("it is not in UTF-8")
	case err == nil && n.Major != 4:
		err = fmt.Errorf("its nbformat is %d, not 4", n.Major)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s as a notebook: %w; open it in Jupyter and save it", path, err)
	}
	return &n, nil
}

// stripped returns the student's copy.
func (n notebook) stripped() *notebook {
	n.Cells = slices.DeleteFunc(slices.Clone(n.Cells), cell.isSolution)
	for i, c := range n.Cells {
		n.Cells[i] = c.stripped()
	}
	n.Metadata.Digest = n.digest()
	return &n
}

func (c cell) stripped() cell {
	c.Count, c.Outputs, c.Metadata.Solution = nil, nil, nil
	if c.Type == "code" {
		c.Count, c.Outputs = json.RawMessage("null"), json.RawMessage("[]")
	}

	// A picture can stay attached after its link is deleted or moved to another cell.
	c.Attachments = maps.Clone(c.Attachments)
	maps.DeleteFunc(c.Attachments, func(name string, _ json.RawMessage) bool { return !c.shows(name) })
	return c
}

var percentEscapes = regexp.MustCompile(`(%[[:xdigit:]]{2})+`)

// shows reports whether the cell links to its attachment.
func (c cell) shows(attachment string) bool {
	decoded := percentEscapes.ReplaceAllStringFunc(string(c.Source), func(escaped string) string {
		s, _ := url.PathUnescape(escaped) // the pattern matches only valid escapes
		return s
	})
	link := regexp.MustCompile(`attachment:` + regexp.QuoteMeta(attachment) + `([\s)>"']|$)`)
	return c.Type != "code" && (link.MatchString(string(c.Source)) || link.MatchString(decoded))
}

// digest covers what a person edits. Running and saving a copy does not change it. It is stored in
// copies, so later releases must recognize it.
func (n notebook) digest() string {
	var parts []string
	for _, c := range n.Cells {
		if c.Source != "" {
			parts = append(parts, c.Type, string(c.Source))
			parts = append(parts, c.Metadata.Tags...)
		}
	}
	return ipynb.Digest(parts)
}
