package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
)

// recoveryNotes is a log handler for a command that opens a data directory. It prints only the errors that name a backup
// file, because the command succeeds without the records in that file.
type recoveryNotes struct{ out io.Writer }

func (recoveryNotes) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelError
}

func (n recoveryNotes) Handle(_ context.Context, r slog.Record) error {
	for a := range r.Attrs {
		if a.Key == "kept in" {
			fmt.Fprintf(n.out, "logbook: %s; they are kept in %s\n", r.Message, a.Value)
		}
	}
	return nil
}

func (n recoveryNotes) WithAttrs([]slog.Attr) slog.Handler { return n }
func (n recoveryNotes) WithGroup(string) slog.Handler      { return n }
