package main

import (
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"logbook/engine/internal/clients/query"
	"logbook/engine/schema"
)

// filterFlags are the flags with which consume selects and decodes records.
type filterFlags struct {
	key, text   string
	fields      []string
	columns     []string
	maxLateness time.Duration
	registry    string
	schemaFiles []string
}

func (f *filterFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.key, "key", "", "only records with this key")
	flags.StringVar(&f.text, "text", "", "only records with this text in the key, the value or a header, ignoring case")
	flags.StringArrayVar(&f.fields, "field", nil, "only records in which a field has a value, as PATH=VALUE; repeatable")
	flags.StringSliceVar(&f.columns, "columns", nil, "fields to print as csv or jsonl (default: partition, offset, timestamp, key, value, headers)")
	durationVar(flags, &f.maxLateness, "max-lateness", 0, "how far timestamps can be out of order; stops reading this long after an --until time")
	// The variable is not the flag's default, because --help would print its password.
	flags.StringVar(&f.registry, "schema-registry", "", "decode with the schema registry at http[s]://[USER:PASSWORD@]HOST:PORT (LOGBOOK_SCHEMA_REGISTRY)")
	flags.StringArrayVar(&f.schemaFiles, "schema", nil,
		"decode values with this .avsc, .proto or JSON Schema file, or FILE.proto#MESSAGE; repeat it for the files that it refers to")
}

// registryAddress returns the flag's value, or the variable's if the flag is absent. An empty flag turns decoding off.
func (f *filterFlags) registryAddress(cmd *cobra.Command) string {
	if cmd.Flags().Changed("schema-registry") {
		return strings.TrimSpace(f.registry)
	}
	return os.Getenv("LOGBOOK_SCHEMA_REGISTRY")
}

func (f *filterFlags) decodes(cmd *cobra.Command) bool {
	return len(f.schemaFiles) > 0 || f.registryAddress(cmd) != ""
}

func (f *filterFlags) parse(cmd *cobra.Command) (q query.Query, err error) {
	q = query.Query{Key: f.key, Text: f.text, MaxLateness: f.maxLateness}
	for _, field := range f.fields {
		c, err := query.ParseCondition(field)
		if err != nil {
			return q, err
		}
		q.Fields = append(q.Fields, c)
	}
	switch {
	case len(f.schemaFiles) > 0:
		q.Decoder, err = schema.OpenFile(f.schemaFiles[0], f.schemaFiles[1:]...)
	case f.decodes(cmd):
		q.Decoder, err = schema.OpenRegistry(f.registryAddress(cmd))
	}
	return q, err
}
