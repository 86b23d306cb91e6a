package engine_test

import (
	"io"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

// readOnlyFS behaves like a read-only mount, even for root.
type readOnlyFS struct{ vfs.FS }

func (readOnlyFS) Create(string) (vfs.File, error) { return nil, syscall.EROFS }
func (readOnlyFS) Open(string) (vfs.File, error)   { return nil, syscall.EROFS }
func (readOnlyFS) Lock(string) (io.Closer, error)  { return nil, syscall.EROFS }
func (readOnlyFS) Rename(string, string) error     { return syscall.EROFS }
func (readOnlyFS) Remove(string) error             { return syscall.EROFS }

func TestReadOnlyDirectory(t *testing.T) {
	ctx := t.Context()
	dir := t.TempDir()
	readOnly := engine.Options{FS: readOnlyFS{vfs.OS}}
	for range 2 { // a new directory, and then one that has been closed cleanly before
		e, err := engine.Open(dir, engine.Options{})
		require.NoError(t, err)
		_, err = engine.Open(dir, readOnly)
		assert.ErrorContains(t, err, "is in use or was not closed cleanly")
		assert.ErrorContains(t, err, "copy it")

		flights, err := e.OpenTopic(ctx, "flights", 1, nil)
		require.NoError(t, err)
		_, err = flights.Append(ctx, record.Record{Value: []byte("boarding")})
		require.NoError(t, err)
		require.NoError(t, e.Close())
	}

	e, err := engine.Open(dir, readOnly)
	require.NoError(t, err)
	m, err := e.JoinGroup(ctx, "g", stream.MemberOptions{Topics: []string{"flights"}})
	require.NoError(t, err)
	records, err := m.Fetch(ctx, 10)
	require.NoError(t, err)
	require.Len(t, records, 2)
	assert.Equal(t, "boarding", string(records[1].Value))

	flights, err := e.OpenTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)
	errOf := func(_ any, err error) error { return err }
	for name, err := range map[string]error{
		"Append":        errOf(flights.Append(ctx, record.Record{})),
		"Commit":        m.Commit(ctx),
		"SetOffsets":    e.SetOffsets(ctx, "h", map[stream.Partition]int64{{Topic: "flights"}: 1}),
		"transaction":   errOf(e.TransactionalProducer(ctx, "p", stream.TransactionOptions{})),
		"CreateTopic":   errOf(e.CreateTopic(ctx, "gates", 1, nil)),
		"AlterTopic":    e.AlterTopic(ctx, "flights", stream.TopicChange{Partitions: 2}),
		"DeleteRecords": errOf(e.DeleteRecords(ctx, "flights", 0, 1)),
		"DeleteTopic":   e.DeleteTopic(ctx, "flights"),
		"DeleteGroup":   e.DeleteGroup(ctx, "g"),
		"Maintain":      e.Maintain(),
	} {
		assert.ErrorContains(t, err, "is read-only", name)
	}
	assert.NoError(t, e.Close())
}
