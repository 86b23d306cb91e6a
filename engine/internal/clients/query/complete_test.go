package query_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/testkit/txntest"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

var blocked = stream.Partition{Topic: "t"}

// dated returns a record with a value of one digit, which is also the second of its timestamp.
func dated(n int) record.Record {
	return record.Record{Value: fmt.Append(nil, n), Timestamp: time.Unix(int64(1000+n), 0)}
}

// openBlocked returns a log with the records 0 to 5, of which 2 is in an open transaction.
func openBlocked(t *testing.T) (stream.Transport, *txntest.Producer) {
	e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
	require.NoError(t, err)
	t.Cleanup(func() { e.Close() })
	h, err := e.CreateTopic(t.Context(), "t", 1, nil)
	require.NoError(t, err)

	open := txntest.Start(t, e.Transport(), "first", 10*time.Minute)
	_, err = h.AppendTo(t.Context(), 0, dated(0), dated(1))
	require.NoError(t, err)
	open.Append(blocked, dated(2))
	_, err = h.AppendTo(t.Context(), 0, dated(3), dated(4), dated(5))
	require.NoError(t, err)
	return e.Transport(), open
}

func readCompletely(t *testing.T, log stream.Transport, q query.Query) (values string, err error) {
	s := query.Scan{Transport: browse.Complete(log, 10*time.Second, nil), Matcher: query.NewMatcher(q)}
	if s.Spans, err = s.Matcher.Locate(t.Context(), s.Transport, []stream.Partition{blocked}); err != nil {
		return "", err
	}
	err = s.Each(t.Context(), func(r *query.Record) error {
		values += string(r.Value)
		return nil
	})
	return values, err
}

func TestCompleteRead(t *testing.T) {
	offset := func(n int64) quantity.Position { return quantity.Position{Kind: "offset", Offset: n} }
	second := func(n int) quantity.Position { return quantity.Position{Kind: "time", At: dated(n).Timestamp} }
	for name, c := range map[string]struct {
		q      query.Query
		want   string
		before bool // the query ends before the transaction
	}{
		"all":               {want: "012345"},
		"until latest":      {q: query.Query{Until: quantity.Position{Kind: "latest"}}, want: "012345"},
		"last":              {q: query.Query{From: quantity.Position{Kind: "last", Offset: 2}}, want: "45"},
		"from an offset":    {q: query.Query{From: offset(4)}, want: "45"},
		"from a time":       {q: query.Query{From: second(4)}, want: "45"},
		"until an offset":   {q: query.Query{Until: offset(4)}, want: "0123"},
		"until a time":      {q: query.Query{Until: second(4), MaxLateness: time.Second}, want: "0123"},
		"an earlier offset": {q: query.Query{Until: offset(2)}, want: "01", before: true},
		"an earlier time":   {q: query.Query{Until: second(0), MaxLateness: time.Second}, before: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, open := openBlocked(t)
				got, err := readCompletely(t, log, c.q)
				if c.before {
					require.NoError(t, err)
					assert.Equal(t, c.want, got)
					return
				}
				var e *browse.BlockedError
				require.ErrorAs(t, err, &e)
				assert.Equal(t, "first", e.End.Transaction.TransactionalID)

				// As on a busy topic, a later transaction opens before this one ends, and stays open.
				time.AfterFunc(9*time.Second, func() {
					txntest.Start(t, log, "later", 10*time.Minute).Append(blocked, dated(6))
					open.End(true)
				})
				got, err = readCompletely(t, log, c.q)
				require.NoError(t, err)
				assert.Equal(t, c.want, got)
			})
		})
	}
}
