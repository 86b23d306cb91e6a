package fileimport

import (
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"

	"logbook/internal/shell"
)

func (o *Options) name(field string) string {
	if name, ok := o.Names[field]; ok {
		return name
	}
	return "LoadOptions." + field
}

func (o *Options) isFlag(field string) bool { return strings.HasPrefix(o.name(field), "--") }

// spell returns an option with its value, as a user would type it in Go or, for a flag, in a shell.
func (o *Options) spell(field string, value any) string {
	name := o.name(field)
	text := fmt.Sprint(value)
	if types, ok := value.(map[string]string); ok && o.isFlag(field) {
		var pairs []string
		for _, column := range slices.Sorted(maps.Keys(types)) {
			pairs = append(pairs, column+"="+types[column])
		}
		value = pairs
	}
	switch value := value.(type) {
	case string:
		text = strings.ReplaceAll(value, "\t", `\t`)
	case []string:
		var row strings.Builder
		_ = csv.NewWriter(&row).WriteAll([][]string{value}) // a Builder cannot fail
		text = strings.TrimSuffix(row.String(), "\n")
	}

	switch {
	case len(text) > maxSpelled || strings.ContainsFunc(text, unicode.IsControl):
		return name + " with the names from the file"
	case !o.isFlag(field):
		return fmt.Sprintf("%s = %#v", name, value)
	}
	return name + " " + shell.Quote(text)
}

// spellColumns returns the options that name the columns of a table below the line headerLine.
func (o *Options) spellColumns(headerLine int64, names []string) string {
	if headerLine == 0 {
		return o.spell("Columns", names)
	}
	return o.spell("HeaderLine", headerLine) + o.and() + o.spell("Columns", names)
}

// and returns what joins two options, such that flags can be pasted together.
func (o *Options) and() string {
	if o.isFlag("Columns") {
		return " "
	}
	return " and "
}

// maxSpelled limits the value that spell prints, in bytes.
const maxSpelled = 2000

func (o *Options) notef(format string, args ...any) {
	if o.Note != nil {
		o.Note(fmt.Sprintf(format, args...))
	}
}

// linesAdvice says how to load a file whose rows cannot be parsed.
func (o *Options) linesAdvice() string {
	advice := "to store each line as it is, use " + o.spell("Format", Lines)
	if o.usesFields() {
		advice += " and omit the options for fields"
	}
	return advice
}

// explain adds to a parse error that the format may have been guessed wrongly.
func (o *Options) explain(err error) error {
	mayBeText := o.survey.guessed && o.Format != Lines && !o.usesFields()
	if !mayBeText || err == io.EOF || isInterruption(err) || strings.Contains(err.Error(), o.linesAdvice()) {
		return err
	}
	return fmt.Errorf("%w; if the file is plain text, use %s", err, o.spell("Format", Lines))
}

func quoteAll(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = fmt.Sprintf("%q", name)
	}
	return strings.Join(quoted, ", ")
}
