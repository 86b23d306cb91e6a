package fileimport

import (
	"bufio"
	"path/filepath"
	"regexp"
	"strings"
)

// The input formats.
const (
	CSV       = "csv"       // each row becomes a JSON object
	Documents = "documents" // one record per JSON document, or per element of a top-level array
	JSONLines = "jsonl"     // one record per JSON document; arrays are not split
	Lines     = "lines"     // each line becomes a record
	File      = "file"      // the whole input becomes one record, byte for byte
)

// Formats lists the input formats.
var Formats = []string{CSV, Documents, JSONLines, Lines, File}

var formatByExtension = map[string]string{".csv": CSV, ".tsv": CSV, ".tab": CSV, ".json": Documents, ".jsonl": JSONLines, ".ndjson": JSONLines}

// extension returns the file's extension in lower case, ignoring ".gz".
func (o *Options) extension() string {
	return filepath.Ext(strings.TrimSuffix(strings.ToLower(o.File), ".gz"))
}

func (o *Options) isTabFile() bool { return o.extension() == ".tsv" || o.extension() == ".tab" }

// logName matches names like app.log, app.log.1, access_log-20240131.gz and syslog.
var logName = regexp.MustCompile(`(?i)([._]log|^syslog|\.out)([-._]\d[-\d._]*)?(\.gz)?$`)

func (o *Options) isLogFile() bool { return logName.MatchString(filepath.Base(o.File)) }

// detectFormat returns Documents if the input starts like JSON, and otherwise CSV.
func detectFormat(in *bufio.Reader) string {
	head, _ := in.Peek(1024)
	if s := strings.TrimSpace(string(head)); strings.HasPrefix(s, "{") || strings.HasPrefix(s, "[") {
		return Documents
	}
	return CSV
}
