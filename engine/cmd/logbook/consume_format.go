package main

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/clients/recordjson"
	"logbook/engine/record"
	"logbook/engine/wire"
)

// formatToken appends one part of a --format string to out.
type formatToken func(out []byte, as encoding, topic string, partition int, r *wire.Record) []byte

// formatTokens maps the character after % to its implementation. The tokens are the same as in kcat.
var formatTokens = map[byte]formatToken{
	's': func(out []byte, as encoding, _ string, _ int, r *wire.Record) []byte {
		return append(out, as.encode(r.Value)...)
	},
	'k': func(out []byte, as encoding, _ string, _ int, r *wire.Record) []byte {
		return append(out, as.encode(r.Key)...)
	},
	'o': func(out []byte, _ encoding, _ string, _ int, r *wire.Record) []byte {
		return strconv.AppendInt(out, r.Offset, 10)
	},
	'p': func(out []byte, _ encoding, _ string, partition int, _ *wire.Record) []byte {
		return strconv.AppendInt(out, int64(partition), 10)
	},
	't': func(out []byte, _ encoding, topic string, _ int, _ *wire.Record) []byte { return append(out, topic...) },
	'S': func(out []byte, _ encoding, _ string, _ int, r *wire.Record) []byte {
		return strconv.AppendInt(out, nullableLength(r.Value), 10)
	},
	'K': func(out []byte, _ encoding, _ string, _ int, r *wire.Record) []byte {
		return strconv.AppendInt(out, nullableLength(r.Key), 10)
	},
	'R': func(out []byte, _ encoding, _ string, _ int, r *wire.Record) []byte {
		return binary.BigEndian.AppendUint32(out, uint32(nullableLength(r.Value)))
	},
	'T': func(out []byte, _ encoding, _ string, _ int, r *wire.Record) []byte {
		if r.Timestamp == nil {
			return append(out, "-1"...)
		}
		return strconv.AppendInt(out, *r.Timestamp, 10)
	},
	'h': func(out []byte, as encoding, _ string, _ int, r *wire.Record) []byte {
		for i, h := range r.Headers {
			if i > 0 {
				out = append(out, ',')
			}
			out = append(append(append(out, h.Key...), '='), as.encode(h.Value)...)
		}
		return out
	},
	'%': func(out []byte, _ encoding, _ string, _ int, _ *wire.Record) []byte { return append(out, '%') },
}

// nullableLength returns len(b), or -1 if b is nil.
func nullableLength(b []byte) int64 {
	if b == nil {
		return -1
	}
	return int64(len(b))
}

// parseFormat compiles a --format string of kcat tokens and backslash escapes.
func parseFormat(format string) ([]formatToken, error) {
	var out []formatToken
	for rest := format; rest != ""; {
		text, after, found := strings.Cut(rest, "%")
		rest = after
		if text != "" {
			plain := unescape(text)
			out = append(out, func(out []byte, _ encoding, _ string, _ int, _ *wire.Record) []byte { return append(out, plain...) })
		}
		if !found {
			break
		}
		if rest == "" || formatTokens[rest[0]] == nil {
			return nil, usageError{fmt.Errorf("--format has the unknown token %%%.1s; use %%s %%k %%o %%p %%t %%T %%S %%K %%R %%h, or %%%% for a percent sign", rest)}
		}
		out = append(out, formatTokens[rest[0]])
		rest = rest[1:]
	}
	return out, nil
}

// parseColumns chooses the columns of --format csv and jsonl. --columns alone implies csv.
func (c *consumeCmd) parseColumns(cmd *cobra.Command, severalTopics bool) (err error) {
	chosen := len(c.filter.columns) > 0
	if name := strings.ToLower(strings.TrimSpace(c.format)); name == "csv" || name == "jsonl" {
		c.format = name
	} else if chosen && !cmd.Flags().Changed("format") && c.separator == "" && !c.o.json {
		c.format = "csv"
	} else if chosen {
		return usageError{errors.New("--columns requires --format csv or --format jsonl")}
	} else {
		return nil
	}
	if c.encoding != "text" {
		return usageError{fmt.Errorf("--encoding cannot be combined with --format %s, which prints binary data in hex", c.format)}
	}
	if chosen {
		if c.columns, err = query.ParseColumns(c.filter.columns...); err != nil {
			return usageError{err}
		}
		return nil
	}
	if severalTopics {
		c.columns = append(c.columns, query.NewColumn("topic"))
	}
	c.columns = append(c.columns, query.RecordColumns()...)
	if c.filter.decodes(cmd) {
		c.columns = append(c.columns, query.NewColumn(query.ErrorColumn))
	}
	return nil
}

// printsLines reports whether each record ends in a newline.
func (c *consumeCmd) printsLines() bool {
	return c.o.json || c.columns != nil || strings.HasSuffix(unescape(c.format), "\n")
}

func (c *consumeCmd) write(r *query.Record) error {
	line := c.out.AvailableBuffer()
	switch {
	case c.o.json:
		e := json.NewEncoder(c.out)
		e.SetEscapeHTML(false)
		return e.Encode(withDecoded(r))
	case c.format == "csv":
		line = query.AppendCSVRow(line, c.columns, r)
	case c.format == "jsonl":
		line = query.AppendJSONLine(line, c.columns, r)
	default:
		printed := wire.FromRecord(c.printedForm(r))
		for _, w := range c.tokens {
			line = w(line, c.encoding, r.Topic, r.Partition, &printed)
		}
	}
	_, err := c.out.Write(line)
	return err
}

// printedForm returns the record that --format's tokens refer to. Decoded data is JSON, and data that could not be
// decoded is hex. --encoding asks for the stored bytes.
func (c *consumeCmd) printedForm(r *query.Record) record.Record {
	if c.encoding != "text" {
		return r.Record
	}
	out := r.Decoded()
	keyFailed, valueFailed := r.Failed()
	if keyFailed {
		out.Key = fmt.Appendf(nil, "0x%x", r.Key)
	}
	if valueFailed {
		out.Value = fmt.Appendf(nil, "0x%x", r.Value)
	}
	return out
}

// withDecoded returns the lossless JSON form of a record, with the results of decoding it.
func withDecoded(r *query.Record) any {
	out := struct {
		recordjson.Record
		DecodedKey   json.RawMessage `json:"decoded_key,omitempty"`
		DecodedValue json.RawMessage `json:"decoded_value,omitempty"`
		DecodeError  string          `json:"decode_error,omitempty"`
	}{Record: recordjson.New(r.Topic, r.Partition, wire.FromRecord(r.Record)), DecodedKey: r.DecodedKey, DecodedValue: r.DecodedValue}
	if r.Err != nil {
		out.DecodeError = r.Err.Error()
	}
	return out
}
