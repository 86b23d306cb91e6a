package datacompat

import (
	"fmt"
	"io"
	"iter"

	"logbook/engine/record"
)

// Records dumps the records of a partition or standalone log.
func Records(w io.Writer, name string, start, end int64, all iter.Seq2[record.Record, error]) error {
	fmt.Fprintf(w, "%s from %d to %d\n", name, start, end)
	for r, err := range all {
		if err != nil {
			return fmt.Errorf("reading the records of %s: %w", name, err)
		}
		fmt.Fprintf(w, "%d %d %s %s", r.Offset, r.Timestamp.UnixMilli(), quoteBytes(r.Key), quoteBytes(r.Value))
		for _, h := range r.Headers {
			fmt.Fprintf(w, " %s=%s", h.Key, quoteBytes(h.Value))
		}
		fmt.Fprintln(w)
	}
	return nil
}

// quoteBytes formats b, distinguishing nil from empty.
func quoteBytes(b []byte) string {
	if b == nil {
		return "-"
	}
	return fmt.Sprintf("%q", b)
}
