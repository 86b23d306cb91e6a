package ipynb

import (
	"bytes"
	"crypto/sha256"
	"fmt"
)

// A generated notebook stores a digest of its cell sources in its metadata, so that no tool
// overwrites a reader's work. Running and saving the notebook leaves the digest valid; editing,
// adding or removing a cell does not.

// DigestKey is the metadata key of the digest.
const DigestKey = "logbook_digest"

// OriginKey is the metadata key under which a copy keeps the digest that its original was given.
const OriginKey = "logbook_origin"

// Digest returns the digest of a notebook's cell sources. It ignores empty cells, since Jupyter
// appends one when the reader runs the last cell.
func Digest(sources []string) string {
	h := sha256.New()
	for _, s := range sources {
		if s != "" {
			fmt.Fprintf(h, "%q", s)
		}
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}

func (n *Notebook) digest() string {
	var sources []string
	for _, c := range n.Cells {
		sources = append(sources, string(c.Source))
	}
	return Digest(sources)
}

// UpdateDigest marks the notebook's present cells as unedited.
func (n *Notebook) UpdateDigest() {
	n.Metadata = orEmpty(n.Metadata)
	n.Metadata[DigestKey] = n.digest()
}

// Edited reports whether a notebook's cells have changed since it was generated.
// A notebook that cannot be parsed or has no digest counts as edited.
func Edited(data []byte) bool {
	n, err := Parse(data)
	return err != nil || n.Metadata[DigestKey] != n.digest()
}

// SameCells reports whether two notebooks have the same cell sources.
func SameCells(a, b []byte) bool {
	m, errA := Parse(a)
	n, errB := Parse(b)
	return errA == nil && errB == nil && m.digest() == n.digest()
}

// SameOutputs reports whether two notebooks have the same saved outputs.
func SameOutputs(a, b []byte) bool {
	m, errA := encodeOutputs(a)
	n, errB := encodeOutputs(b)
	return errA == nil && errB == nil && bytes.Equal(m, n)
}

func encodeOutputs(data []byte) ([]byte, error) {
	n, err := Parse(data)
	if err != nil {
		return nil, err
	}

	var all []Output
	for _, c := range n.Cells {
		all = append(all, c.Outputs...)
	}
	return encode(all, "")
}

// ClearOutputs returns a copy of a notebook without outputs and execution counts. If unedited is
// set, the copy gets a new digest; otherwise it has none, and counts as edited. Either way, it keeps
// the stored digest under OriginKey.
func ClearOutputs(data []byte, unedited bool) ([]byte, error) {
	n, err := Parse(data)
	if err != nil {
		return nil, err
	}
	for i := range n.Cells {
		n.Cells[i].Outputs = nil
		n.Cells[i].ExecutionCount = nil
	}

	if digest, ok := n.Metadata[DigestKey]; ok {
		n.Metadata[OriginKey] = digest
	}
	delete(n.Metadata, DigestKey)
	if unedited {
		n.UpdateDigest()
	}
	return n.Encode()
}
