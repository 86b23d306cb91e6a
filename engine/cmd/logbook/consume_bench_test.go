package main

import (
	"bytes"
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
)

// BenchmarkFilter finds 200 of 500,000 JSON records by their last field. It reports the CPU time of each interface, in
// client and broker together, as a multiple of that of consume | grep.
func BenchmarkFilter(b *testing.B) {
	const records, partitions, matches = 500_000, 12, 200
	c := kafkatest.Start(b, kafkatest.Options{Brokers: 1})
	address := c.Server(1).Address()
	log, err := opener.Open("logbook://" + address)
	require.NoError(b, err)
	defer log.Close()
	_, err = log.Create(b.Context(), stream.Topic{Name: "orders", Partitions: partitions})
	require.NoError(b, err)
	var batch []record.Record
	for i := range records {
		batch = append(batch, record.Record{Key: fmt.Append(nil, "c-", i%9973), Value: fmt.Appendf(nil,
			`{"order_id":"o-%d","customer":{"id":"c-%d","name":"Customer %[2]d","address":{"city":"Zurich","zip":"8001"}},`+
				`"items":[{"sku":"s-%d","quantity":2,"price":19.90},{"sku":"s-1","quantity":1,"price":4.50}],"total":44.30,`+
				`"payment":{"method":"card","status":"paid","terminal":"t-%04d"}}`, i, i%9973, i%700, i%(records/matches))})
		if len(batch) == 1000 {
			_, err := log.Transport().Produce(b.Context(), stream.Partition{Topic: "orders", ID: i / 1000 % partitions}, stream.AcksDefault, batch)
			require.NoError(b, err)
			batch = nil
		}
	}
	shell := func(script string) func() (int, time.Duration) {
		return func() (int, time.Duration) {
			cmd := exec.Command("sh", "-c", `"$0" consume orders -b "$1" `+script, logbookBinary, address)
			out, err := cmd.Output()
			require.NoError(b, err)
			return bytes.Count(out, []byte("\n")), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		}
	}
	handler := web.Handler(c.Server(1), server.DefaultSettings(), slog.New(slog.NewTextHandler(io.Discard, nil)))
	search := func(filter string) func() (int, time.Duration) {
		return func() (int, time.Duration) {
			reply := httptest.NewRecorder()
			handler.ServeHTTP(reply, httptest.NewRequest(http.MethodGet, "http://localhost/api/v1/records?topic=orders&limit=500&"+filter, nil))
			return bytes.Count(reply.Body.Bytes(), []byte(`"offset"`)), 0
		}
	}
	// Each way returns the number of matches, and the CPU time that it used outside this process.
	ways := map[string]func() (int, time.Duration){
		"grep":      shell(`| grep '"terminal":"t-0007"'`),
		"consume":   shell("--field payment.terminal=t-0007"),
		"web-field": search("field=payment.terminal%3Dt-0007"),
		"web-text":  search("text=t-0007"),
		"workbench": func() (int, time.Duration) {
			q := workbench.Query{Fields: map[string]string{"payment.terminal": "t-0007"}}
			result, err := workbench.Export(b.Context(), log, "orders", filepath.Join(b.TempDir(), "f.jsonl"), q)
			require.NoError(b, err)
			return int(result.Records), 0
		},
	}
	used := map[string]time.Duration{}
	for b.Loop() {
		for name, way := range ways {
			before := cpuTime()
			n, outside := way()
			used[name] += cpuTime() - before + outside
			require.Equal(b, matches, n, name)
		}
	}
	for name, cpu := range used {
		if name == "grep" {
			b.ReportMetric(cpu.Seconds()/float64(b.N), "grep-cpu-s")
		} else {
			b.ReportMetric(float64(cpu)/float64(used["grep"]), name+"/grep")
		}
	}
}
