package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // embeds the time zone database for --time-zone, because the container image has none

	"github.com/spf13/pflag"

	"logbook/engine/internal/clients/fileimport"
)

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
	f.StringVar(&p.load.Footer, "footer", "", "skip the subtotals, total rows and closing notes of a CSV table, or keep total rows as records")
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

func isCSVName(name string) bool { return strings.HasSuffix(strings.ToLower(name), ".csv") }
