package workbench

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/defaults"
	"logbook/engine/internal/fault"
	"logbook/engine/internal/figure"
)

// maxExportFields limits the default columns of a CSV file.
const maxExportFields = 1000

// ExportResult reports what Export did.
type ExportResult struct {
	Path    string
	Records int64
	Notes   []string // what the file leaves out, such as records that retention deleted meanwhile
}

// String returns a summary, followed by a line for each note.
func (r ExportResult) String() string {
	var summary strings.Builder
	summary.WriteString("exported " + figure.Count(r.Records, "record") + " to " + filepath.Base(r.Path))
	for _, note := range r.Notes {
		summary.WriteString("\nnote: " + figure.EscapeControls(note))
	}
	return summary.String()
}

// Export writes the records that a query selects to a file, in the order of Records. A name that ends in .csv selects
// CSV, and .jsonl or .ndjson selects JSON Lines. An existing file is replaced only once the export has succeeded.
//
// Without q.Columns, a CSV file has a column for every JSON field, which takes a second pass over the records. A cell
// that a spreadsheet would evaluate as a formula is prefixed with an apostrophe.
//
// If a transaction that was open at the start hides records, Export waits up to 30 s for it, and
// then fails with ErrIncomplete.
func Export(ctx context.Context, log Log, topic, path string, q Query) (ExportResult, error) {
	result, err := export(ctx, log, topic, path, q)
	if fault.Is[*browse.BlockedError](err) {
		err = fmt.Errorf("%w: %w", ErrIncomplete, err)
	}
	if err != nil {
		return ExportResult{}, fmt.Errorf("workbench: export to %s: %w", path, err)
	}
	return result, nil
}

func export(ctx context.Context, log Log, topic, path string, q Query) (result ExportResult, err error) {
	extension := strings.ToLower(filepath.Ext(path))
	if extension != ".csv" && extension != ".jsonl" && extension != ".ndjson" {
		return result, errors.New("the name must end in .csv, or in .jsonl or .ndjson for JSON Lines")
	}
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(path, "~/") {
		path = filepath.Join(home, path[2:])
	}
	complete := browse.Complete(log.Transport(), defaults.RetryTimeout, nil)
	s, err := startSearchThrough(ctx, complete, log, topic, q)
	if err != nil {
		return result, err
	}
	defer s.progress.Clear()
	err = replaceFile(path, func(w io.Writer) (err error) {
		columns, appendRow := s.columns, query.AppendJSONLine
		var line []byte
		if extension == ".csv" {
			if columns == nil {
				if columns, err = s.discoverColumns(ctx, q); err != nil {
					return err
				}
			}
			appendRow = query.AppendCSVRow
			if _, err := w.Write(query.AppendCSVHeader(nil, columns)); err != nil {
				return err
			}
		} else if columns == nil {
			columns = append(query.RecordColumns(), query.NewColumn(query.ErrorColumn))
		}
		for r, err := range s.rows(ctx, q.Limit, q.Last) {
			if err != nil {
				return err
			}
			if extension == ".csv" && s.columns == nil {
				s.scan.Matcher.CountUnsplit(r, fieldDepth)
			}
			line = appendRow(line[:0], columns, r)
			if _, err := w.Write(line); err != nil {
				return err
			}
			result.Records++
		}
		return nil
	})
	if err != nil {
		return result, err
	}
	result.Path, result.Notes = path, s.scan.Notes(ctx)
	return result, nil
}

// discoverColumns reads the search's rows in a pass of its own, and returns the columns that hold all their content.
func (s *search) discoverColumns(ctx context.Context, q Query) (columns []query.Column, err error) {
	pass := *s
	pass.scan.Matcher = query.NewMatcher(s.scan.Matcher.Query) // keep this pass out of the notes
	var fields fieldSet
	unused := map[string]bool{"value": true, "headers": true, query.ErrorColumn: true}
	for r, err := range pass.rows(ctx, q.Limit, q.Last) {
		if err != nil {
			return nil, err
		}
		if fields.add(r, maxExportFields) == nil {
			delete(unused, "value")
		}
		if len(r.Headers) > 0 {
			delete(unused, "headers")
		}
		if r.Err != nil {
			delete(unused, query.ErrorColumn)
		}
	}
	for _, name := range slices.DeleteFunc(fields.columns(), func(name string) bool { return unused[name] }) {
		columns = append(columns, query.NewColumn(name))
	}
	return columns, nil
}

// replaceFile writes a temporary file, and renames it to path if that succeeds.
func replaceFile(path string, write func(io.Writer) error) error {
	mode := os.FileMode(0o666)
	if old, err := os.Stat(path); err == nil {
		mode = old.Mode().Perm()
	}
	f, err := os.OpenFile(path+"."+rand.Text()[:6]+".partial", os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // also if a query's callback panics; after the rename, it finds nothing
	defer f.Close()

	w := bufio.NewWriterSize(f, 256<<10)
	if err := write(w); err != nil {
		return err
	}
	if err := errors.Join(w.Flush(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
