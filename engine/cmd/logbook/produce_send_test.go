package main

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
)

// Piped input is buffered and validated before sending.
func TestReadAhead(t *testing.T) {
	record := func(value string) input { return input{record: record.Record{Value: []byte(value)}, size: len(value)} }
	synctest.Test(t, func(t *testing.T) {
		from := make(chan input, 10)
		from <- record("a")
		began := time.Now()
		held, err := readAhead(from)
		require.NoError(t, err)
		assert.Len(t, held, 1)
		assert.Equal(t, readAheadTime, time.Since(began), "read-ahead times out while the pipe is open")

		from <- record("b")
		from <- input{err: io.EOF}
		held, err = readAhead(from)
		require.NoError(t, err)
		assert.Len(t, held, 2)

		from <- record("c")
		from <- input{err: assert.AnError}
		_, err = readAhead(from)
		assert.ErrorIs(t, err, assert.AnError)
	})
}
