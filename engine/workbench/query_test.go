package workbench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
)

// produceOrders creates a topic with the orders 0 to 19, a minute apart from 12:00, alternating between two partitions.
// Orders 10 to 13 fail, and customer c0 places every fourth.
func produceOrders(t *testing.T, log Log, name string) {
	_, err := log.Transport().CreateTopic(t.Context(), stream.Topic{Name: name, Partitions: 2, Settings: map[string]string{"retention.ms": "-1"}})
	require.NoError(t, err)
	var batches [2][]record.Record
	for i := range 20 {
		status, customer := "paid", fmt.Sprint("c", i*min(i%4, 1))
		if i >= 10 && i <= 13 {
			status = "failed"
		}
		batches[i%2] = append(batches[i%2], record.Record{
			Timestamp: time.Date(2024, 3, 1, 12, i, 0, 0, time.UTC), Key: []byte(customer),
			Value: fmt.Appendf(nil, `{"id":%d,"payment":{"status":%q}}`, i, status), Headers: []record.Header{{Key: "trace", Value: fmt.Append(nil, "=t", i)}},
		})
	}
	for id, batch := range batches {
		_, err := log.Transport().Produce(t.Context(), stream.Partition{Topic: name, ID: id}, stream.AcksDefault, batch)
		require.NoError(t, err)
	}
}

// oneLine returns a view's text and notes, with the topic's name replaced by T.
func oneLine(t *testing.T, name string) func(view, error) string {
	return func(v view, err error) string {
		t.Helper()
		require.NoError(t, err)
		text := strings.Join(append([]string{v.text}, v.notes...), "\n")
		return strings.Join(strings.Fields(strings.NewReplacer(name, "T", "\n", " | ").Replace(text)), " ")
	}
}

func exportText(t *testing.T, log Log, name, file string, q Query) string {
	path := filepath.Join(t.TempDir(), file)
	_, err := Export(t.Context(), log, name, path, q)
	require.NoError(t, err)
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(data)
}

func TestOneQueryFeedsEveryView(t *testing.T) {
	for kind, address := range listAddresses(t) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			ctx, name := t.Context(), fmt.Sprint("q", time.Now().UnixNano(), kind)
			log, err := opener.Open(address)
			require.NoError(t, err)
			defer log.Close()
			produceOrders(t, log, name)
			require.NoError(t, log.SetOffsets(ctx, name, map[stream.Partition]int64{{Topic: name}: 9, {Topic: name, ID: 1}: 8}))
			failed := map[string]string{"payment.status": "failed"}
			for _, c := range []struct {
				q    Query
				want string
			}{
				{Query{Fields: failed}, "10 11 12 13"},
				{Query{Fields: failed, Last: true, Limit: 3}, "11 12 13"},
				{Query{Fields: failed, From: "-1"}, "12 13"},
				{Query{Fields: failed, Key: "c0"}, "12"},
				{Query{From: "2024-03-01 12:03", Until: "2024-03-01T13:06:00+01:00"}, "3 4 5"},
				{Query{Until: "2024-03-01 12:02", MaxLateness: time.Minute}, "0 1"},
				{Query{Until: "2024-03-01 12:06", Last: true, Limit: 2}, "4 5"},
				{Query{From: "2", Until: "4", Partitions: []int{1}}, "5 7"},
				{Query{Group: name}, "17 18 19"},
				{Query{Text: "=T7"}, "7"},
				{Query{Limit: 2}, "0 1"},
			} {
				var ids []string
				for r, err := range Records(ctx, log, name, c.q) {
					require.NoError(t, err)
					ids = append(ids, r.Field("id"))
				}
				assert.Equal(t, c.want, strings.Join(ids, " "), "%+v", c.q)
				c.q.Columns = []string{"id"}
				assert.Equal(t, "id "+c.want+" ", strings.ReplaceAll(exportText(t, log, name, "f.csv", c.q), "\n", " "), "%+v", c.q)
				assert.Regexp(t, `records? id `+c.want+"$", strings.ReplaceAll(oneLine(t, name)(renderRecords(ctx, log, name, c.q)), "| ", ""))
			}

			text := oneLine(t, name)
			assert.Equal(t, "T: 20 records, 16 values of key; top 2 | key records share | c0 5 25.0% | c1 1 5.0%",
				text(renderCounts(ctx, log, name, "key", Query{Limit: 2})))
			assert.Contains(t, text(renderTimeline(ctx, log, name, Query{Fields: failed})), "4 records from 2024-03-01 12:10:00 to 2024-03-01 12:13:00")
			assert.Contains(t, text(renderCounts(ctx, log, name, "status", Query{})),
				`(missing) 20 100.0% | no record that was checked has "status"; one has the fields "id, payment.status"`)
			assert.Equal(t, "partition,offset,timestamp,key,id,payment.status,headers\n"+`1,0,2024-03-01T12:01:00.000Z,c1,1,paid,"{""trace"":""=t1""}"`+"\n",
				exportText(t, log, name, "f.CSV", Query{Key: "c1"}))
			assert.Equal(t, "headers.trace\n'=t1\n", exportText(t, log, name, "f.csv", Query{Key: "c1", Columns: []string{"headers.trace"}}))
			assert.Equal(t, `{"id":1,"headers.trace":"=t1"}`+"\n", exportText(t, log, name, "f.jsonl", Query{Key: "c1", Columns: []string{"id", "headers.trace"}}))

			committed, err := log.Transport().Committed(ctx, name)
			require.NoError(t, err)
			assert.Equal(t, int64(9), committed[stream.Partition{Topic: name}], "reading commits nothing")
			checkOpenTransaction(t, log, name)
		})
	}
}

// checkOpenTransaction checks that every view says when an open transaction hides records.
func checkOpenTransaction(t *testing.T, log *opener.Log, name string) {
	ctx, text := t.Context(), oneLine(t, name)
	p, err := log.TransactionalProducer(ctx, "refunds-"+name, stream.TransactionOptions{})
	require.NoError(t, err)
	require.NoError(t, p.Transact(ctx, func(tx *stream.Transaction) error {
		large := record.Record{Key: []byte("k"), Value: make([]byte, 400<<10)} // large, so that the producer sends it before the commit
		require.NoError(t, tx.Append(ctx, name, large, large, large, large))
		require.Eventually(t, func() bool { v, err := renderSkew(ctx, log, name); return err == nil && v.notes != nil }, time.Minute, 10*time.Millisecond)
		records, last := 0, error(nil)
		for _, last = range Records(ctx, log, name, Query{}) {
			records++
		}
		assert.Equal(t, 21, records)
		require.ErrorIs(t, last, ErrIncomplete)
		for _, said := range []string{
			text(renderRecords(ctx, log, name, Query{Key: "k"})), text(renderRecords(ctx, log, name, Query{Last: true, Limit: 1})),
			text(renderRecords(ctx, log, name, Query{From: "11"})), text(renderCounts(ctx, log, name, "key", Query{})),
			text(renderTimeline(ctx, log, name, Query{})), text(renderSkew(ctx, log, name)), last.Error(),
		} {
			assert.Regexp(t, `open transaction \(transactional ID "refunds[^"]*", open for \w+\)`, said)
		}
		assert.NotContains(t, text(renderRecords(ctx, log, name, Query{Limit: 1})), "transaction", "the table ends before it")
		assert.NotContains(t, text(renderCounts(ctx, log, name, "key", Query{Until: "10"})), "transaction", "the query ends before it")
		return nil
	}))
}

func TestInvalidQueries(t *testing.T) {
	log := openMemory(t)
	produceOrders(t, log, "t")
	for want, q := range map[string]Query{
		"invalid From":           {From: "yesterday"},
		"is before its From":     {From: "1h", Until: "2h"},
		"beyond the end":         {From: "20240301"},
		"both Group and From":    {From: "1", Group: "g"},
		"no committed offset":    {Group: "g"},
		"a column name is empty": {Columns: []string{" "}},
		"partitions 0 to 1":      {Partitions: []int{2}},
		"the row limit is -1":    {Limit: -1},
	} {
		_, err := renderRecords(t.Context(), log, "t", q)
		assert.ErrorContains(t, err, want)
		_, err = Export(t.Context(), log, "t", filepath.Join(t.TempDir(), "f.jsonl"), q)
		assert.ErrorContains(t, err, want)
	}
	_, err := Export(t.Context(), log, "t", filepath.Join(t.TempDir(), "f.xlsx"), Query{})
	assert.ErrorContains(t, err, "must end in .csv")
}

// failingDecoder renames the field id to n, and fails on order 1.
type failingDecoder struct{ err error }

func (failingDecoder) DecodeKey(context.Context, record.Record) ([]byte, error) { return nil, nil }

func (d failingDecoder) DecodeValue(_ context.Context, r record.Record) ([]byte, error) {
	if string(r.Key) == "c1" {
		return nil, d.err
	}
	return bytes.Replace(r.Value, []byte("id"), []byte("n"), 1), nil
}

func TestDecoderErrors(t *testing.T) {
	log := openMemory(t)
	produceOrders(t, log, "orders")
	q := Query{Limit: 3, Columns: []string{"n"}, Decoder: failingDecoder{errors.New("truncated")}}
	assert.Regexp(t, `n value decode_error \| 0 \| 0x7b22\w+… \(36 bytes, checksum 90977681\) truncated \| 2 \| `+
		`1 record could not be decoded, such as offset 0 of T/1: truncated$`,
		oneLine(t, "orders")(renderRecords(t.Context(), log, "orders", q)))

	path := writeFile(t, "f.csv", "earlier export")
	q.Decoder = failingDecoder{&failure.Error{Code: failure.Unavailable, Message: "no registry"}}
	_, err := Export(t.Context(), log, "orders", path, q)
	require.ErrorContains(t, err, "no registry")
	files, err := os.ReadDir(filepath.Dir(path))
	require.NoError(t, err)
	assert.Len(t, files, 1)
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, "earlier export", string(data))
}

func TestEveryViewReportsUnreadableRecords(t *testing.T) {
	log, err := opener.Open(t.TempDir())
	require.NoError(t, err)
	defer log.Close()
	_, err = log.Create(t.Context(), stream.Topic{Name: "orders", Partitions: 1})
	require.NoError(t, err)
	_, err = log.Transport().Produce(t.Context(), stream.Partition{Topic: "orders"}, stream.AcksDefault, []record.Record{
		{Value: []byte(`{"status":"failed","score":NaN}`)}, {Value: []byte(`{"status":"failed",`)}, {Value: []byte(`{"status":"paid"}`)},
	})
	require.NoError(t, err)
	const note = "1 record could not be searched for fields, such as offset 1 of T/0: invalid JSON: it ends too early"
	text := oneLine(t, "orders")
	failed := Query{Fields: map[string]string{"status": "failed"}}
	for _, q := range []Query{{}, {Last: true}, failed, {Columns: []string{"status"}}} {
		table := text(renderRecords(t.Context(), log, "orders", q))
		assert.Contains(t, table, note)
		assert.Contains(t, table, " failed ")
		assert.Contains(t, text(renderCounts(t.Context(), log, "orders", "status", q)), note)
		result, err := Export(t.Context(), log, "orders", filepath.Join(t.TempDir(), "a.csv"), q)
		require.NoError(t, err)
		assert.Equal(t, []string{strings.Replace(note, "T/0", "orders/0", 1)}, result.Notes)
	}
	for r, err := range Records(t.Context(), log, "orders", Query{From: "1", Limit: 1}) {
		require.NoError(t, err)
		assert.Empty(t, r.Field("status"))
		assert.Len(t, r.matcher.Notes(), 1)
	}
}
