package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/stream"
	"logbook/engine/web"
	"logbook/engine/workbench"
	"logbook/internal/fairtime"
)

// BenchmarkFilter finds 200 of 500,000 JSON records by their last field. It reports the CPU time of each interface, in
// client and broker together, as a multiple of that of consume | grep.
func BenchmarkFilter(b *testing.B) {
	c := kafkatest.Start(b, kafkatest.Options{Brokers: 1})
	address := c.Server(1).Address()
	log, err := opener.Open("logbook://" + address)
	require.NoError(b, err)
	defer log.Close()
	produceOrders(b, log, "orders", record.None)
	used := measureCPU(b, map[string]filterWay{
		"grep":      consumeWay(b, "orders", address, `| grep '"terminal":"t-0007"'`),
		"consume":   consumeWay(b, "orders", address, "--field payment.terminal=t-0007"),
		"web-field": webWay(c, "orders", "field=payment.terminal%3Dt-0007"),
		"web-text":  webWay(c, "orders", "text=t-0007"),
		"workbench": func() (int, time.Duration) {
			q := workbench.Query{Fields: map[string]string{"payment.terminal": "t-0007"}}
			result, err := workbench.Export(b.Context(), log, "orders", filepath.Join(b.TempDir(), "f.jsonl"), q)
			require.NoError(b, err)
			return int(result.Records), 0
		},
	})
	for name, cpu := range used {
		if name == "grep" {
			b.ReportMetric(cpu.Seconds()/float64(b.N), "grep-cpu-s")
		} else {
			b.ReportMetric(float64(cpu)/float64(used["grep"]), name+"/grep")
		}
	}
}

// BenchmarkCompressed runs the same search on compressed topics. It reports the CPU time over Logbook's own protocol as a
// multiple of that over Kafka's, and that of the web search as a multiple of its time on an uncompressed topic.
func BenchmarkCompressed(b *testing.B) {
	c := kafkatest.Start(b, kafkatest.Options{Brokers: 1})
	log, err := opener.Open("logbook://" + c.Server(1).Address())
	require.NoError(b, err)
	defer log.Close()
	ways := map[string]filterWay{}
	for _, codec := range []record.Compression{record.None, record.LZ4, record.Zstd} {
		name := codec.String()
		produceOrders(b, log, name, codec)
		ways["web-"+name] = webWay(c, name, "field=payment.terminal%3Dt-0007")
		if codec != record.None {
			ways["native-"+name] = consumeWay(b, name, "logbook://"+c.Server(1).Address(), "--field payment.terminal=t-0007")
			ways["kafka-"+name] = consumeWay(b, name, "kafka://"+c.Addrs()[0], "--field payment.terminal=t-0007")
		}
	}
	used := measureCPU(b, ways)
	for _, name := range []string{"lz4", "zstd"} {
		b.ReportMetric(float64(used["native-"+name])/float64(used["kafka-"+name]), name+"-native/kafka")
		b.ReportMetric(float64(used["web-"+name])/float64(used["web-uncompressed"]), name+"-web/uncompressed")
	}
}

const benchOrders, benchMatches = 500_000, 200

func produceOrders(b *testing.B, log *opener.Log, name string, codec record.Compression) {
	const partitions = 12
	_, err := log.Create(b.Context(), stream.Topic{Name: name, Partitions: partitions})
	require.NoError(b, err)
	ctx := stream.WithCompression(b.Context(), codec)
	var batch []record.Record
	for i := range benchOrders {
		batch = append(batch, record.Record{Key: fmt.Append(nil, "c-", i%9973), Value: fmt.Appendf(nil,
			`{"order_id":"o-%d","customer":{"id":"c-%d","name":"Customer %[2]d","address":{"city":"Zurich","zip":"8001"}},`+
				`"items":[{"sku":"s-%d","quantity":2,"price":19.90},{"sku":"s-1","quantity":1,"price":4.50}],"total":44.30,`+
				`"payment":{"method":"card","status":"paid","terminal":"t-%04d"}}`, i, i%9973, i%700, i%(benchOrders/benchMatches))})
		if len(batch) == 1000 {
			_, err := log.Transport().Produce(ctx, stream.Partition{Topic: name, ID: i / 1000 % partitions}, stream.AcksDefault, batch)
			require.NoError(b, err)
			batch = nil
		}
	}
}

// filterWay returns the number of matches, and the CPU time that it used outside this process.
type filterWay func() (int, time.Duration)

func consumeWay(b *testing.B, topic, address, script string) filterWay {
	return func() (int, time.Duration) {
		cmd := exec.Command("sh", "-c", `"$0" consume "$1" -b "$2" `+script, logbookBinary, topic, address)
		out, err := cmd.Output()
		require.NoError(b, err)
		return bytes.Count(out, []byte("\n")), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
}

func webWay(c *kafkatest.Cluster, topic, filter string) filterWay {
	handler := web.Handler(c.Server(1), server.DefaultSettings(), slog.New(slog.NewTextHandler(io.Discard, nil)))
	return func() (matches int, _ time.Duration) {
		var page struct {
			Records []struct{}
			Next    string
			More    bool
		}
		for more := true; more; more = page.More {
			reply := httptest.NewRecorder()
			handler.ServeHTTP(reply, httptest.NewRequest(http.MethodGet, "http://localhost/api/v1/records?limit=500&topic="+topic+"&at="+page.Next+"&"+filter, nil))
			if reply.Code != http.StatusOK || json.Unmarshal(reply.Body.Bytes(), &page) != nil {
				return -1, 0
			}
			matches += len(page.Records)
		}
		return matches, 0
	}
}

func measureCPU(b *testing.B, ways map[string]filterWay) map[string]time.Duration {
	used := map[string]time.Duration{}
	for b.Loop() {
		for name, way := range ways {
			before := fairtime.CPUTime()
			n, outside := way()
			used[name] += fairtime.CPUTime() - before + outside
			require.Equal(b, benchMatches, n, name)
		}
	}
	return used
}
