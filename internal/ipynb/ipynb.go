// Package ipynb detects edits to generated notebooks, so that no tool overwrites a reader's work.
//
// A generated notebook stores a digest of its cell sources in its metadata. Running and saving the notebook leaves
// the digest valid; editing, adding or removing a cell does not.
package ipynb

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

// DigestKey is the metadata key of the digest.
const DigestKey = "logbook_digest"

// Digest returns the digest of a notebook's cell sources. It ignores empty cells, since Jupyter appends one when
// the reader runs the last cell.
func Digest(sources []string) string {
	h := sha256.New()
	for _, s := range sources {
		if s != "" {
			fmt.Fprintf(h, "%q", s)
		}
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}

type notebook struct {
	Cells    []map[string]any `json:"cells"`
	Metadata map[string]any   `json:"metadata"`
	Major    int              `json:"nbformat"`
	Minor    int              `json:"nbformat_minor"`
}

func (n *notebook) digest() string {
	var sources []string
	for _, c := range n.Cells {
		lines, ok := c["source"].([]any)
		if !ok {
			lines = []any{c["source"]} // nbformat also allows one string
		}
		var source strings.Builder
		for _, line := range lines {
			fmt.Fprint(&source, line)
		}
		sources = append(sources, source.String())
	}
	return Digest(sources)
}

// Edited reports whether a notebook's cells have changed since it was generated.
// A notebook that cannot be parsed or has no digest counts as edited.
func Edited(data []byte) bool {
	var n notebook
	return json.Unmarshal(data, &n) != nil || n.Metadata[DigestKey] != n.digest()
}

// SameCells reports whether two notebooks have the same cell sources.
func SameCells(a, b []byte) bool {
	var m, n notebook
	return json.Unmarshal(a, &m) == nil && json.Unmarshal(b, &n) == nil && m.digest() == n.digest()
}

// SameOutputs reports whether two notebooks have the same saved outputs.
func SameOutputs(a, b []byte) bool {
	var m, n notebook
	return json.Unmarshal(a, &m) == nil && json.Unmarshal(b, &n) == nil &&
		reflect.DeepEqual(m.outputs(), n.outputs())
}

func (n *notebook) outputs() (all []any) {
	for _, c := range n.Cells {
		outputs, _ := c["outputs"].([]any)
		all = append(all, outputs...)
	}
	return all
}

// ClearOutputs returns a copy of a notebook without outputs and execution counts. If unedited is set, the copy gets
// a new digest; otherwise it has none, and counts as edited.
func ClearOutputs(data []byte, unedited bool) ([]byte, error) {
	var n notebook
	if err := json.Unmarshal(data, &n); err != nil {
		return nil, err
	}
	for _, c := range n.Cells {
		if c["cell_type"] == "code" {
			c["outputs"], c["execution_count"] = []any{}, nil
		}
	}
	if n.Metadata == nil {
		n.Metadata = map[string]any{}
	}
	delete(n.Metadata, DigestKey)
	if unedited {
		n.Metadata[DigestKey] = n.digest()
	}
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	e.SetIndent("", " ")
	err := e.Encode(n)
	return out.Bytes(), err
}
