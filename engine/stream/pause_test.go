//go:build unix

package stream_test

import (
	"context"
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
)

// Requests are retried after a pause that is longer than the retry timeout.
func TestRequestsSurviveAPause(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it stops the process for 6 s")
	const patience = 5 * time.Second
	ctx := t.Context()

	k := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}})
	kafka, err := kafkaclient.Dial(kafkaclient.Options{Brokers: k.Addrs(), Patience: patience})
	require.NoError(t, err)
	defer kafka.Close()

	n, err := servertest.Start(t.TempDir(), 1, nil)
	require.NoError(t, err)
	defer n.Close()

	paused := false
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if paused {
			return new(net.Dialer).DialContext(ctx, network, address)
		}
		paused = true
		assert.NoError(t, exec.Command("sh", "-c", "kill -STOP $PPID; sleep 6; kill -CONT $PPID").Run())
		return nil, os.ErrDeadlineExceeded
	}
	native, err := client.Dial(client.Options{Brokers: n.Addresses(), Dial: dial, Patience: patience})
	require.NoError(t, err)
	defer native.Close()

	var calls sync.WaitGroup
	k.DelayRequests(kafkatest.Requests{Type: "OffsetCommit"}, time.Hour)
	calls.Go(func() {
		assert.NoError(t, kafka.SetOffsets(ctx, "g", map[stream.Partition]int64{{Topic: "t"}: 0}))
	})
	require.Eventually(t, func() bool { return k.PendingFaults() == 0 }, time.Minute, time.Millisecond)

	assert.NoError(t, errOf(native.Topics(ctx)))
	k.Heal()
	calls.Wait()
}
