//go:build unix

package kafkatest_test

import (
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

// A stall that outlasts the session and the lag timeout changes no metadata and shifts no timestamp, and a crash after
// it is still detected.
func TestStalledProcess(t *testing.T) {
	t.Parallel()
	// The cluster runs in a child process, because an interactive shell would report this one as a stopped job.
	const inChild = "KAFKATEST_STALL"
	if os.Getenv(inChild) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestStalledProcess$")
		child.Env = append(os.Environ(), inChild+"=1")
		out, err := child.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3, Topics: map[string]int{"t": 3}})
	c.Produce("t", "a", "b", "c")
	svc := c.Server(1).Service()
	controller, partitions := svc.ControllerID(), svc.Image().Topic("t").Partitions

	require.NoError(t, exec.Command("sh", "-c", "kill -STOP $0; sleep 2.2; kill -CONT $0", strconv.Itoa(os.Getpid())).Run())
	resumed := time.Now()
	assert.Empty(t, svc.ControllerProblem())
	assert.False(t, svc.Now().Before(resumed), "timestamps follow the real clock")
	c.Produce("t", "d", "e", "f")
	assert.Never(t, func() bool { return svc.ControllerID() != controller }, 300*time.Millisecond, time.Millisecond)
	assert.Equal(t, partitions, svc.Image().Topic("t").Partitions)

	leader := c.Leader("t", 0)
	c.Crash(leader)
	assert.ElementsMatch(t, []string{"a", "b", "c", "d", "e", "f"}, c.Values("t"))
	assert.NotEqual(t, leader, c.Leader("t", 0))
}
