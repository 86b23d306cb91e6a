package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"logbook/internal/notebook/ipynb"
)

// A sample is an example of a cell's variable output and pictures, stored in the Markdown source for readers who do
// not run the notebook. Samples are never checked.

// writeSamples updates the samples in a lesson's source, and saves their pictures in the lesson's directory.
func (o *options) writeSamples(l *lesson, results map[string]ipynb.Cell) (*lesson, error) {
	data, err := os.ReadFile(filepath.Join(o.root, l.file))
	if err != nil {
		return nil, err
	}
	lines := strings.Split(string(data), "\n")
	var b []string
	at := 0
	for _, c := range l.cells() {
		if c.sampleLine == 0 {
			continue
		}
		text, err := o.renderSample(l, c, results[fmt.Sprintf("cell-%02d", c.number)])
		if err != nil {
			return nil, err
		}
		b = append(b, lines[at:c.sampleLine-1]...)
		b = append(b, text...)
		for at = c.sampleLine - 1; lines[at] != sampleEnd; at++ { // skip the old sample
		}
	}
	b = append(b, lines[at:]...)
	// Remove pictures orphaned by renumbered cells.
	dir := filepath.Join(o.root, "tutorials", l.name)
	drawn, err := fs.Glob(os.DirFS(dir), "pictures/*.svg")
	if err != nil {
		return nil, err
	}
	for _, file := range drawn {
		if !strings.Contains(strings.Join(b, "\n"), "("+file+")") {
			if err := os.Remove(filepath.Join(dir, file)); err != nil {
				return nil, err
			}
		}
	}
	if err := o.write(l.file, []byte(strings.Join(b, "\n"))); err != nil {
		return nil, err
	}
	return readLesson(o.root, l.name)
}

// renderSample returns the Markdown lines of a cell's sample, and saves its pictures.
func (o *options) renderSample(l *lesson, c codeCell, r ipynb.Cell) (out []string, err error) {
	if strings.Contains(c.want, "…") {
		out = append(out, "For example:", "", fence+"text")
		out = append(out, strings.Split(textOf(r.Outputs), "\n")...)
		out = append(out, fence)
	}
	drawn := 0
	for _, x := range r.Outputs {
		svg := string(x.Data["image/svg+xml"])
		if svg == "" {
			continue
		}
		drawn++
		name := fmt.Sprintf("pictures/cell-%02d-%d.svg", c.number, drawn)
		file := filepath.Join("tutorials", l.name, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(filepath.Join(o.root, file)), 0o755); err != nil {
			return nil, err
		}
		if err := o.write(file, []byte(svg)); err != nil {
			return nil, err
		}
		alt, _, _ := strings.Cut(string(x.Data["text/plain"]), "\n")
		if len(out) > 0 {
			out = append(out, "")
		}
		out = append(out, fmt.Sprintf("![%s](%s)", strings.NewReplacer("[", "(", "]", ")").Replace(strings.TrimSpace(alt)), name))
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("%s:%d: the sample below this cell would be empty (no picture, no ellipsis); remove its markers", l.file, c.line)
	}
	return append(append([]string{""}, out...), ""), nil
}
