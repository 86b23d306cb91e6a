package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // embeds the time zone database for --time-zone, because the container image has none

	"github.com/spf13/pflag"

	"logbook/engine/internal/clients/fileimport"
)

// loaderFlags maps the field names of fileimport.Options to command-line flags, so that error messages name the flag.
var loaderFlags = map[string]string{
	"Format": "--format", "Key": "--key-field", "Time": "--time-field", "TimeFormat": "--time-format", "Location": "--time-zone",
	"Delimiter": "--delimiter", "HeaderLine": "--header-line", "Columns": "--columns", "Numbers": "--numbers",
	"Types": "--types", "NoQuotes": "--no-quotes", "Charset": "--charset",
	"Footer": "--footer", "RepeatedHour": "--repeated-hour",
}

func (p *produceCmd) addFormatFlags(f *pflag.FlagSet) {
	f.StringVar(&p.format, "format", "lines", "input format: lines, csv, documents, jsonl, file or json")
	f.StringVar(&p.load.Key, "key-field", "", "the CSV column or JSON field that holds the key, such as origin or user.id")
	f.StringVar(&p.load.Time, "time-field", "", "the CSV column or JSON field that holds the timestamp, or two such as date,time")
	f.StringVar(&p.load.TimeFormat, "time-format", "", "s, ms, us or ns since 1970, or a Go layout such as 02/01/2006; detected by default")
	f.StringVar(&p.zone, "time-zone", "", "time zone for timestamps without one, such as Europe/Berlin; UTC by default")
	f.StringVar(&p.load.RepeatedHour, "repeated-hour", "",
		"which instant a local time means when the clocks go back: first, second, or ordered for rows sorted by time")
	f.StringVar(&p.load.Delimiter, "delimiter", "", `the CSV delimiter, such as ; or \t; detected by default`)
	f.IntVar(&p.load.HeaderLine, "header-line", 0, "line number of the CSV header; detected by default")
	f.StringVar(&p.load.Footer, "footer", "", "skip a total row and notes below a CSV table, or keep a total row as a record")
	f.StringSliceVar(&p.load.Columns, "columns", nil, "column names for a CSV file without a header")
	f.StringVar(&p.load.Numbers, "numbers", "", "how CSV numbers are written: point (1.5) or comma (1,5); text stores every field as a string")
	f.StringToStringVar(&p.load.Types, "types", nil, "types of CSV columns, such as zip=text,total=number; by default a column is numeric if all its values are")
	f.BoolVar(&p.load.NoQuotes, "no-quotes", false, "treat quotes in CSV as ordinary characters")
	f.StringVar(&p.load.Charset, "charset", "", "the input's encoding, such as windows-1252; by default UTF-8, or UTF-16 with a byte-order mark")
}

// usesLoader reports whether package fileimport reads the input. Lines have their own reader, for the key separator.
func (p *produceCmd) usesLoader() bool {
	return p.format != fileimport.Lines && slices.Contains(fileimport.Formats, p.format)
}

// parseFormatFlags validates --format, and rejects flags that do not apply to the chosen input format.
func (p *produceCmd) parseFormatFlags(f *pflag.FlagSet) (err error) {
	if p.format = strings.ToLower(strings.TrimSpace(p.format)); p.format != "lines" && p.format != "json" && !p.usesLoader() {
		return fmt.Errorf(`--format is %q; it must be lines or json, or one of the file formats "csv", "documents", "jsonl" and "file"`, p.format)
	}
	for _, name := range []string{"key-separator", "encoding", "raw"} {
		if p.format != "lines" && f.Changed(name) {
			return fmt.Errorf("--%s is for lines of text (--format lines) and cannot be used with --format %s", name, p.format)
		}
	}
	for _, name := range []string{"key-separator", "key-field"} {
		if f.Changed("key") && f.Changed(name) {
			return fmt.Errorf("--key and --%s both set the key; give only one", name)
		}
	}
	if f.Changed("key") && p.format == "json" {
		return errors.New("--key cannot be used with --format json, whose documents have their own keys")
	}
	if f.Changed("raw") && f.Changed("charset") {
		return errors.New("--raw keeps every byte, and --charset converts them; give only one")
	}
	p.load.Names = loaderFlags
	if !p.usesLoader() {
		for _, name := range []string{"columns", "delimiter", "footer", "header-line", "no-quotes", "numbers", "types"} {
			if f.Changed(name) {
				return fmt.Errorf("--%s does not apply to --format %s; use --format csv", name, p.format)
			}
		}
		for _, flag := range slices.Sorted(maps.Values(loaderFlags)) {
			if flag != "--format" && flag != "--charset" && f.Changed(flag[2:]) {
				return fmt.Errorf("%s does not apply to --format %s; use --format csv, documents or jsonl", flag, p.format)
			}
		}
		p.load.Format = fileimport.Lines
		return p.load.Validate()
	}
	if p.zone != "" {
		if p.load.Location, err = time.LoadLocation(p.zone); err != nil {
			return fmt.Errorf("--time-zone: %w; use a name like Europe/Berlin, or Local", err)
		}
	}
	p.load.Format, p.load.Delimiter = p.format, unescape(p.load.Delimiter)
	return p.load.Validate()
}

// sampleTime is how long the first rows of a slow pipe wait for more rows to choose the types from.
const sampleTime = time.Second

// loaderSource reads records from CSV, JSON documents, JSON Lines or a whole file, using package fileimport.
type loaderSource struct{ rows *fileimport.Reader }

// surveyFile lets the loader decide from all of a file, which starts at the given offset, how to read it.
func (p *produceCmd) surveyFile(ctx context.Context, f *os.File, at int64) (err error) {
	if !p.usesLoader() {
		return nil
	}
	opt := p.load
	opt.File = f.Name()
	p.surveyed[f], err = fileimport.Survey(ctx, func() io.Reader { return io.NewSectionReader(f, at, math.MaxInt64-at) }, opt)
	return err
}

func (p *produceCmd) openLoader(in io.Reader, limits *fileimport.Limits, note func(string)) source {
	opt, ok := p.surveyed[asRegularFile(in)]
	if !ok {
		opt = p.load
		opt.SampleTime = sampleTime
	}
	opt.Note, opt.Limits, opt.FixedKey = note, limits, p.key
	rows, err := fileimport.NewReader(in, opt)
	if err != nil {
		return errorSource{err}
	}
	return &loaderSource{rows: rows}
}

func (s *loaderSource) next() input {
	row, err := s.rows.Next()
	if err != nil {
		return input{err: err}
	}
	return input{record: row.Record, line: row.Line, size: row.Size}
}

func isCSVName(name string) bool { return strings.HasSuffix(strings.ToLower(name), ".csv") }

var openQuotedField = regexp.MustCompile(`(^|[,;\t|]) ?"([^"]|"")*$`)

// describeSplit returns a warning if splitting the input into one record per line looks like a mistake, for example
// because this line starts a multi-line JSON document. Otherwise it returns "".
func describeSplit(line []byte, separator string, first bool) string {
	text := bytes.TrimSpace(line)
	key, value, _ := bytes.Cut(text, []byte(separator))
	opensBlock := bytes.HasSuffix(text, []byte("{")) || bytes.HasSuffix(text, []byte("["))
	switch {
	case (first || opensBlock) && (isPartialJSON(text) || isPartialJSON(value)):
		return "starts a JSON document of several lines, and each line becomes a record; use --format documents to keep it whole"
	case first && bytes.HasPrefix(text, []byte("[{")) && json.Valid(text):
		return "is a JSON array, and becomes one record; use --format documents for a record per element"
	case (first || !bytes.HasSuffix(key, []byte("}"))) && isPartialJSON(key):
		return fmt.Sprintf("is split inside JSON, at the first %q; choose another separator, or use --format documents with --key-field", separator)
	case first && bytes.HasPrefix(text, []byte("sep=")):
		return "declares a CSV delimiter, and becomes a record; use --format csv"
	case first && (bytes.HasPrefix(text, []byte("<?xml")) || bytes.HasPrefix(text, []byte("<!")) || string(text) == "---"):
		return "starts a document, and each of its lines becomes a record; use --format file to keep it whole"
	case bytes.Count(text, []byte(`"`))%2 == 1 && openQuotedField.Match(text) && !json.Valid(value):
		return "ends inside quotes, and the next line becomes a separate record; use --format csv to keep rows whole"
	}
	return ""
}

// isPartialJSON reports whether text is the unfinished start of a JSON object or array.
func isPartialJSON(text []byte) bool {
	if len(text) == 0 || text[0] != '{' && text[0] != '[' {
		return false
	}
	return errors.Is(json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)), io.ErrUnexpectedEOF)
}
