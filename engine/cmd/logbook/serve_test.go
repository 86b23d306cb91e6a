package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// External listeners advertise their own addresses.
func TestExternalListeners(t *testing.T) {
	t.Parallel()
	native, kafka := refusingAddress(t), refusingAddress(t)
	a := startBroker(t, "--external-port", "0", "--external-advertise", native, "--kafka-external-port", "0", "--kafka-external-advertise", kafka)
	a.must("", "topic", "create", "t")
	addressAt := func(broker string) string {
		out, errOut, code := run(t, "", "cluster", "status", "--json", "--broker", broker)
		require.Zero(t, code, errOut)
		var c struct{ Brokers []struct{ Address string } }
		require.NoError(t, json.Unmarshal([]byte(out), &c))
		require.Len(t, c.Brokers, 1)
		return c.Brokers[0].Address
	}
	assert.Equal(t, a.address, addressAt(a.address))
	assert.Equal(t, native, addressAt(a.external))
	k, err := kgo.NewClient(kgo.SeedBrokers(a.kafkaExternal))
	require.NoError(t, err)
	defer k.Close()
	reply, err := k.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrMetadataRequest())
	require.NoError(t, err)
	brokers := reply.(*kmsg.MetadataResponse).Brokers
	require.Len(t, brokers, 1)
	assert.Equal(t, kafka, fmt.Sprintf("%s:%d", brokers[0].Host, brokers[0].Port))

	// External listeners can require authentication while the internal ones do not.
	b := startBroker(t, "--external-port", "0", "--external-authenticate", "true")
	b.must("wonderland\n", "user", "set", "alice")
	_, errOut, code := run(t, "", "topic", "list", "--broker", b.external)
	assert.Equal(t, exitFailed, code, errOut)
	_, errOut, code = run(t, "", "topic", "list", "--broker", b.external, "--user", "alice", "--token", "wonderland")
	assert.Zero(t, code, errOut)
}

func TestServeShutsDownCleanly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for range 2 {
		cmd := exec.Command(logbookBinary, "serve", "--data", dir, "--port", "0", "--broker-port", "0", "--kafka-port", "0", "--log-format", "json")
		logs, err := cmd.StderrPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		scan := bufio.NewScanner(logs)
		for scan.Scan() && !strings.Contains(scan.Text(), "broker is serving") {
		}
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		rest, _ := io.ReadAll(logs)
		require.NoError(t, cmd.Wait(), string(rest))
		assert.NotContains(t, string(rest), "DATA RACE")
	}
}
