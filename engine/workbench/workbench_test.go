package workbench

import (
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

	"logbook/engine"
	"logbook/engine/kafkatest"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

const flightsCSV = "date,origin,delay\n2001-01-01,DTW,66\n2001-01-02,LAS,-5\n2001-01-20,HNL,\n2001-03-01,LAS,7\n"

func writeFile(t testing.TB, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func openMemory(t *testing.T) *engine.Engine {
	e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, e.Close()) })
	return e
}

// listAddresses returns the addresses to test against: a local directory, and a broker over both Logbook's and Kafka's
// protocol. It adds an Apache Kafka cluster if LOGBOOK_TEST_KAFKA is set.
func listAddresses(t testing.TB) map[string]string {
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	all := map[string]string{"directory": t.TempDir(), "logbook": "logbook://" + c.Server(1).Address(), "kafka": "kafka://" + c.Bootstrap()}
	if brokers := os.Getenv("LOGBOOK_TEST_KAFKA"); brokers != "" {
		all["apache"] = "kafka://" + brokers
	}
	return all
}

func TestEveryKindOfLog(t *testing.T) {
	for kind, address := range listAddresses(t) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			ctx, name := t.Context(), fmt.Sprint("t", time.Now().UnixNano(), kind)
			log, err := opener.Open(address)
			require.NoError(t, err)
			defer log.Close()
			text := func(v view, err error) string {
				require.NoError(t, err)
				return strings.Join(strings.Fields(strings.NewReplacer(name, "T", "\n", " | ").Replace(v.text)), " ")
			}
			path, opt := writeFile(t, "f.csv", flightsCSV), LoadOptions{Key: "origin", Time: "date", Partitions: 4}
			result, err := Load(ctx, log, name, path, opt)
			require.NoError(t, err)
			assert.Equal(t, "loaded 4 records into "+name+", dated 2001-01-01T00:00:00Z to 2001-03-01T00:00:00Z", result.String())
			_, err = Load(ctx, log, name, path, opt)
			require.ErrorContains(t, err, "already has records")
			created, err := log.Topic(ctx, name)
			require.NoError(t, err)
			assert.Equal(t, "-1", created.Settings()["retention.ms"])

			assert.Equal(t, "T: first 2 records | partition offset timestamp key date origin delay | "+
				"1 0 2001-01-01 00:00:00 DTW 2001-01-01 DTW 66 | 0 0 2001-01-02 00:00:00 LAS 2001-01-02 LAS -5", text(renderRecords(ctx, log, name, Query{Limit: 2})))
			assert.Contains(t, text(renderTimeline(ctx, log, name, Query{})),
				"per day | 4 records from 2001-01-01 00:00:00 to 2001-03-01 00:00:00; peak 1 at 2001-01-01 | ██ █ █")
			require.NoError(t, log.SetOffsets(ctx, name, map[stream.Partition]int64{{Topic: name}: 1}))
			assert.Equal(t, "T: lag 3, 0 members | partition committed end lag | T/0 1 3 2 | T/1 none 1 1 | T/2 none 0 0 | T/3 none 0 0",
				text(renderLag(ctx, log, name)))
			_, err = renderLag(ctx, log, "misspelled")
			assert.ErrorContains(t, err, "misspelled")

			abortRecord(ctx, t, log.Client, name)
			assert.Contains(t, text(renderSkew(ctx, log, name)), "4 records; partition 0 has 3.00 times the mean")
			assert.Regexp(t, `last 2 records .* HNL null .* LAS 7$`, text(renderRecords(ctx, log, name, Query{Limit: 2, Last: true})))
			isHNL := func(r record.Record) bool { return string(r.Key) == "HNL" }
			assert.Regexp(t, `last 1 matching record .* HNL null$`, text(renderRecords(ctx, log, name, Query{Limit: 1, Last: true, Where: isHNL})))
		})
	}
}

// abortRecord writes records with the key "LAS" in a transaction, and aborts it. The records are large, so that the
// producer sends them to the log before the abort.
func abortRecord(ctx context.Context, t *testing.T, c *stream.Client, topic string) {
	p, err := c.TransactionalProducer(ctx, topic, stream.TransactionOptions{})
	require.NoError(t, err)
	abort, r := errors.New("abort"), record.Record{Key: []byte("LAS"), Value: make([]byte, 400<<10)}
	require.ErrorIs(t, p.Transact(ctx, func(tx *stream.Transaction) error {
		require.NoError(t, tx.Append(ctx, topic, r, r, r, r))
		return abort
	}), abort)
}
