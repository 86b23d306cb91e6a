package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"logbook/engine/kafkatest"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestConsumeFilters(t *testing.T) {
	run := startInProcess(t)
	var input strings.Builder
	for i, status := range []string{"paid", "failed", "=1+1", "failed", "paid"} {
		fmt.Fprintf(&input, `{"key":"k%d","timestamp_ms":%d,"value":{"id":%[3]d,"payment":{"status":%q}}}`+"\n", i%2, 4e12+int64(i)*1000, i, status)
	}
	for _, args := range []string{"topic create t", "produce t --format json"} {
		_, errOut, err := run(input.String(), strings.Fields(args)...)
		require.NoError(t, err, errOut)
	}
	for _, c := range []struct{ flags, out, note string }{
		{"--field payment.status=failed --format %o,", "1,3,", ""},
		{"--field payment.status=failed --field id=3 --format %o,", "3,", ""},
		{"--key k1 --last 1 --format %o,", "3,", ""},
		{"--key k0 --count 2 --format %o,", "0,2,", ""},
		{"--text PAID --until s@4000000002000 --max-lateness 1s --format %o,", "0,", ""},
		{"--key k0 --columns id,payment.status", "id,payment.status\n0,paid\n2,'=1+1\n4,paid\n", ""},
		{"--from 4 --format CSV", "partition,offset,timestamp,key,value,headers\n" +
			`0,4,2096-10-02T07:06:44.000Z,k0,"{""id"":4,""payment"":{""status"":""paid""}}",` + "\n", ""},
		{"--from 4 --format jsonl --columns key,payment", `{"key":"k0","payment":{"status":"paid"}}` + "\n", ""},
		{"--field status=paid", "", `one has the fields "id, payment.status"`},
		{"--key k9", "", "none of the records that were read from t matches"},
		{"--group g --key k1 --count 1 --format %o,", "1,", "group g will skip them; to look without committing, use --from-group g"},
		{"--from-group g --key k1 --format %o,", "3,", ""},
		{"--from-group g --until 4 --format %o,", "2,3,", ""},
		{"--group g --count 1 --format %o,", "2,", ""},
	} {
		out, errOut, err := run("", strings.Fields("consume t "+c.flags)...)
		require.NoError(t, err, c.flags)
		assert.Equal(t, c.out, out, c.flags)
		assert.Contains(t, errOut, c.note, c.flags)
		assert.Equal(t, c.note == "", errOut == "", "%s: %s", c.flags, errOut)
	}
	for flags, want := range map[string]string{
		"--field status": "PATH=VALUE", "--columns id --json": "requires --format csv", "--format csv --encoding hex": "cannot be combined",
		"--from-group nobody": "has no committed offset", "--from-group g --group g": "only reads", "--from-group g --last 1": "both set the start",
		"--max-lateness 1m": "requires a time", "--key=": "is empty", "--schema-registry ftp://alice:hunter2@h": "invalid schema registry address",
	} {
		_, _, err := run("", strings.Fields("consume t "+flags)...)
		require.ErrorContains(t, err, want, flags)
		assert.NotContains(t, err.Error(), "hunter2")
	}
}

func TestConsumeDecodes(t *testing.T) {
	t.Parallel()
	const avro = `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}`
	registry := srfake.New()
	defer registry.Close()
	registry.SeedSchema("t-value", 1, 7, sr.Schema{Schema: avro})
	file := filepath.Join(t.TempDir(), "order.avsc")
	require.NoError(t, os.WriteFile(file, []byte(avro), 0o600))
	a := startBroker(t)
	a.must("", "topic", "create", "t")
	const stored = "000000000702\n0000000007\n000000000706\n"
	a.must(stored, "produce", "t", "--encoding", "hex")
	address := "--schema-registry=" + strings.Replace(registry.URL(), "//", "//alice:hunter2@", 1)
	for _, flag := range []string{address, "--schema=" + file} {
		out, errOut, code := run(t, "", "consume", "t", flag, "-b", a.address)
		assert.Equal(t, "{\"id\":1}\n0x0000000007\n{\"id\":3}\n", out)
		assert.Contains(t, errOut, "cannot decode offset 1 of t/0")
		assert.Zero(t, code)
		assert.Equal(t, "offset,id\n2,3\n", a.must("", "consume", "t", flag, "--field", "id=3", "--columns", "offset,id"))
	}
	backup := a.must("", "consume", "t", address, "--json")
	assert.Contains(t, backup, `"decoded_value":{"id":1}`)
	a.must("", "topic", "create", "restored")
	a.must(backup, "produce", "restored", "--format", "json")
	assert.Equal(t, stored, a.must("", "consume", "restored", address, "--encoding", "hex"))

	registry.Intercept(func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) })
	out, errOut, code := run(t, "", "consume", "t", address, "--group", "g", "-b", a.address)
	assert.Empty(t, out)
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, errOut, "cannot reach the schema registry at "+registry.URL())
	assert.NotContains(t, errOut, "hunter2")
	assert.Equal(t, "0", a.must("", "consume", "t", "--group", "g", "--count", "1", "--format", "%o"), "nothing was committed")
}

func TestConsumeNamesAnOpenTransaction(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	ctx, p := t.Context(), stream.Partition{Topic: "t"}
	log, err := opener.Open("logbook://" + c.Server(1).Address())
	require.NoError(t, err)
	defer log.Close()
	_, err = log.Create(ctx, stream.Topic{Name: "t", Partitions: 1})
	require.NoError(t, err)
	_, err = log.Transport().Produce(ctx, p, stream.AcksDefault, []record.Record{{Value: []byte("before")}})
	require.NoError(t, err)
	producer, err := log.TransactionalProducer(ctx, "refunds", stream.TransactionOptions{})
	require.NoError(t, err)
	require.NoError(t, producer.Transact(ctx, func(tx *stream.Transaction) error {
		large := record.Record{Value: make([]byte, 400<<10)} // large, so that the producer sends it before the commit
		require.NoError(t, tx.Append(ctx, "t", large, large, large, large))
		require.Eventually(t, func() bool {
			end, _ := log.Transport().Offset(ctx, p, stream.HighWatermark, time.Time{})
			return end > 2
		}, time.Minute, 10*time.Millisecond)
		for _, address := range []string{c.Server(1).Address(), "kafka://" + c.Bootstrap()} {
			_, errOut, code := run(t, "", "consume", "t", "-b", address, "--follow", "--count", "1")
			assert.Zero(t, code, errOut)
			assert.Regexp(t, `open transaction \(transactional ID "refunds[^"]*", open for \w+\)`, errOut)
		}
		_, errOut, _ := run(t, "", "consume", "t", "-b", c.Server(1).Address(), "--group", "g", "--count", "1")
		assert.Contains(t, errOut, "refunds")
		return nil
	}))
}
