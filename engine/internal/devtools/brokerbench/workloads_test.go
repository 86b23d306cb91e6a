package main

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/internal/testcache"
)

// Run a small version of every benchmark workload, against Logbook and against the minimal broker used as a baseline.
func TestWorkloads(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it writes hundreds of megabytes")
	testcache.DependOnCommand()
	t.Setenv("LOGBOOK_HEALTH_EVERY", "2s") // so that a busy test machine does not get a broker fenced
	program := filepath.Join(t.TempDir(), "logbook")
	out, err := exec.Command("go", "build", "-o", program, "../../../cmd/logbook").CombinedOutput()
	require.NoError(t, err, "%s", out)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go newBareBroker(t.TempDir(), l).serve(l)
	baseline := target{name: bare, product: bare, addresses: []string{l.Addr().String()}, pids: []int{os.Getpid()}}

	start := func(brokers int) target {
		p := &processes{dir: t.TempDir(), host: "127.0.0.1"}
		t.Cleanup(p.stop)
		require.NoError(t, p.startLogbook(t.Context(), ours, program, brokers))
		return p.targets[0]
	}
	single := start(1)
	for _, b := range []bench{
		{targets: []target{single, baseline}, workloads: singleBrokerWorkloads()},
		{targets: clientTargets(single), workloads: clientWorkloads()},
		{targets: []target{start(3)}, workloads: clusterWorkloads()},
	} {
		b.rounds, b.flush = 1, func() {}
		b.load = load{duration: 10 * time.Millisecond, records: 5000, quiesce: func() {}}
		require.NoError(t, b.run(t.Context()))
		for _, w := range b.workloads {
			for _, r := range w.rows {
				for _, target := range b.targets {
					if _, supported := w.settings[target.product]; supported {
						assert.Positive(t, median(b.starts[0][r.name][target.name]), "%s, %s", r.name, target.name)
					}
				}
			}
		}
	}
}
