package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func logLine(cell string) string {
	const header = "I0102 15:04:05.000000   123 execcode.go:78] \x1b[7;39;32m[0123abcd]\x1b[0m "
	return fmt.Sprintf("%sExecuteCell: %q\n", header, strings.Split(cell, "\n"))
}

func TestLastCell(t *testing.T) {
	for _, cell := range []string{"", "a\n\n\tb\r\n", `"] ["\`, "é\xff", logLine("inner"), "x ExecuteCell: [\n"} {
		got, err := lastCell([]byte(logLine("earlier") + logLine(cell) + "E0102 other\n\nunfinished"))
		require.NoError(t, err)
		assert.Equal(t, cell, got)
	}

	for _, log := range []string{"", "I0102 other\n", strings.TrimSuffix(logLine("cut"), "\"]\n")} {
		_, err := lastCell([]byte(log))
		assert.ErrorIs(t, err, errNoCell, log)
	}
}
