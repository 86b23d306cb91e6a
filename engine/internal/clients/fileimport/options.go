package fileimport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
)

// Options configure how a file is parsed. The fields without a comment are documented in workbench.LoadOptions.
type Options struct {
	Format     string
	Key        string
	Time       string
	TimeFormat string
	Location   *time.Location
	Delimiter  string
	HeaderLine int
	Columns    []string
	Numbers    string
	Types      map[string]string
	NoQuotes   bool
	Charset    string

	Footer       string
	RepeatedHour string

	File     string  // the input's name, if it has one; its extension helps to choose the format and the delimiter
	FixedKey []byte  // the key of every record, unless Key names a field
	Limits   *Limits // if set, Reader.Next rejects a record that the topic would reject
	// Names maps each field of Options to the name used for it in error messages, such as "Key" to "--key-field". The
	// default name has the form "LoadOptions.Key".
	Names map[string]string
	// Note is called with warnings about input that was skipped or may be misread. It may be nil.
	Note func(string)

	// SampleTime is how long the first rows of CSV wait for the rest of the sample, if the input
	// has not been surveyed. With 0, they wait until it is complete.
	SampleTime time.Duration

	shortSample int // the lines in a sample that SampleTime ended; otherwise 0
	survey      survey
	started     time.Time // when reading began
}

// Validate rejects invalid options, and options that the format would ignore.
func (o *Options) Validate() error {
	for column, kind := range o.Types {
		if parseType(kind) == "" {
			return fmt.Errorf(`%s gives the column %q the type %q; use "text" or "number"`, o.name("Types"), column, kind)
		}
	}
	switch _, unknownCharset := htmlindex.Get(cmp.Or(o.Charset, "utf-8")); {
	case unknownCharset != nil:
		return fmt.Errorf("%s is %q; convert the file with iconv, or use %s", o.name("Charset"), o.Charset, charsets)
	case o.Format == File && o.Charset != "":
		return fmt.Errorf("a file that is stored as one record is not converted; omit %s", o.name("Charset"))
	case o.Format != "" && !slices.Contains(Formats, o.Format):
		return fmt.Errorf("%s is %q; use one of %s", o.name("Format"), o.Format, strings.Join(Formats, ", "))
	case (o.Format == Lines || o.Format == File) && o.Key+o.Time != "":
		return fmt.Errorf("the format %q has no fields to take a key or timestamp from; omit %s and %s", o.Format, o.name("Key"), o.name("Time"))
	case o.Format != "" && o.Format != CSV && o.usesCSV():
		return fmt.Errorf("the options %s, %s, %s, %s, %s, %s and %s apply only to CSV", o.name("Footer"),
			o.name("Delimiter"), o.name("HeaderLine"), o.name("Columns"), o.name("Numbers"), o.name("Types"), o.name("NoQuotes"))
	case o.Time == "" && (o.TimeFormat+o.RepeatedHour != "" || o.Location != nil):
		return fmt.Errorf("the options %s, %s and %s require %s",
			o.name("RepeatedHour"), o.name("TimeFormat"), o.name("Location"), o.name("Time"))
	case !slices.Contains([]string{"", "first", "second", "ordered"}, o.RepeatedHour):
		return fmt.Errorf(`%s is %q; use "first", "second" or "ordered"`,
			o.name("RepeatedHour"), o.RepeatedHour)
	case !slices.Contains([]string{"", "skip", "keep"}, o.Footer):
		return fmt.Errorf(`%s is %q; use "skip" or "keep"`, o.name("Footer"), o.Footer)
	case utf8.RuneCountInString(o.Delimiter) > 1 || strings.ContainsAny(o.Delimiter, "\"\r\n\x00\ufffd"):
		return fmt.Errorf("%s is %q; it must be one character, and not a quote or a line break", o.name("Delimiter"), o.Delimiter)
	case o.HeaderLine < 0:
		return fmt.Errorf("%s is %d; lines count from 1", o.name("HeaderLine"), o.HeaderLine)
	case !slices.Contains([]string{"", "point", "comma", "text"}, o.Numbers):
		return fmt.Errorf(`%s is %q; use "point" (1.5), "comma" (1,5) or "text" (keep numbers as strings)`, o.name("Numbers"), o.Numbers)
	}
	return nil
}

var typeNames = map[string]string{textType: textType, "string": textType, numberType: numberType}

// parseType returns textType or numberType, or "" if name is not a type.
func parseType(name string) string { return typeNames[strings.ToLower(strings.TrimSpace(name))] }

func (o *Options) usesCSV() bool {
	return o.Delimiter+o.Numbers+o.Footer != "" || o.HeaderLine != 0 || len(o.Columns)+len(o.Types) > 0 || o.NoQuotes
}

// usesFields reports whether an option requires records that have fields.
func (o *Options) usesFields() bool { return o.Key+o.Time != "" || o.usesCSV() }
