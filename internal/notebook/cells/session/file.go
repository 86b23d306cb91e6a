package session

import (
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"logbook/internal/notebook/cells"
)

// The names of a program's file. Package lab reads the first.
const (
	mainFile = "main.go"
	testFile = "main_test.go"
)

// A file is the source of a program.
type file struct {
	lines   []string
	origins []origin // of each line
	path    string   // in the kernel's module
	built   string   // the copy that was compiled, or path
}

// An origin is the place of a program's line in a cell.
type origin struct {
	from *cells.Declaration // nil if the kernel wrote the line
	line int
}

// newFile writes out a program. The same cells always give the same text, which the cache needs.
func newFile(p *cells.Program, extra string) *file {
	f := &file{}
	f.add(cells.Piece{Text: "package main\n\n" + importLines(p.Imports) + "\n"})
	for piece := range p.Pieces() {
		f.add(piece)
	}
	f.add(cells.Piece{Text: extra})
	return f
}

func importLines(imports []cells.Import) string {
	var lines []string
	for _, i := range imports {
		lines = append(lines, "import "+i.String()+"\n")
	}
	return strings.Join(slices.Sorted(slices.Values(lines)), "")
}

func (f *file) add(piece cells.Piece) {
	for line := range strings.Lines(piece.Text) {
		f.lines = append(f.lines, strings.TrimSuffix(line, "\n"))
		f.origins = append(f.origins, origin{piece.From, piece.Line})
		piece.Line++
	}
}

func (f *file) text() string { return strings.Join(f.lines, "\n") + "\n" }

// origin returns the origin of a line, counted from 1.
func (f *file) origin(line int) origin {
	if line < 1 || line > len(f.origins) {
		return origin{}
	}
	return f.origins[line-1]
}

// Stdout returns a writer for the program's output. It names the program's file in the kernel's
// module, as if there were no cache.
func (r *Result) Stdout(w io.Writer) io.Writer {
	return rewriter{w, func(text string) string {
		return strings.ReplaceAll(text, r.file.built, r.file.path)
	}}
}

// Stderr is like Stdout, but also puts the cell and its line before each line of that file in a
// stack trace.
func (r *Result) Stderr(w io.Writer) io.Writer {
	name := regexp.QuoteMeta(r.file.path)
	frame := regexp.MustCompile(`(?m)` + name + `:(\d+)( \+0x|$)`)

	return r.Stdout(rewriter{w, func(text string) string {
		if !strings.Contains(text, filepath.Base(r.file.path)) {
			return text
		}
		return frame.ReplaceAllStringFunc(text, func(place string) string {
			line, _ := strconv.Atoi(frame.FindStringSubmatch(place)[1])
			o := r.file.origin(line)
			if o.from == nil {
				return place
			}
			const inverse = " \x1b[7m[[ Cell [%d] Line %d ]]\x1b[0m %s"
			return fmt.Sprintf(inverse, r.builds[o.from.Cell].count, o.line, place)
		})
	}})
}

// A rewriter changes the text of each write.
type rewriter struct {
	w      io.Writer
	change func(string) string
}

func (r rewriter) Write(data []byte) (int, error) {
	_, err := io.WriteString(r.w, r.change(string(data)))
	return len(data), err
}
