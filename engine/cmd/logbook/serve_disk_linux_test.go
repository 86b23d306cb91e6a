//go:build exhaustive

package main

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// shutDownFileSystem makes every operation on an ext4 file system fail with EIO.
func shutDownFileSystem(t *testing.T, dir string) {
	const ioctlShutdown, flushLog = 0x8004587d, 1

	f, err := os.Open(dir)
	require.NoError(t, err)
	defer f.Close()
	require.NoError(t, unix.IoctlSetPointerInt(int(f.Fd()), ioctlShutdown, flushLog))
}

// Broker 1, which every command names first, has a real file system. Mounting it needs root.
func TestClusterServesDespiteABadDisk(t *testing.T) {
	t.Parallel()
	const (
		mount = "mkdir machine-1; truncate -s 64M disk; mkfs.ext4 -q -m0 -b4096 disk; " +
			"mount -o loop disk machine-1; "
		fill = "! cat /dev/zero > machine-1/filler; sync -f machine-1; " +
			"! cat /dev/zero >> machine-1/filler"
		thaw       = "fsfreeze -u machine-1"
		eachGroup  = "for g in a b c d e f; do %s; done"
		partitions = 24 // so that the changes do not fit into the metadata log's last block
	)

	for _, tc := range []struct{ name, strike, heal, cause string }{
		{"full", fill, "rm machine-1/filler", "no space left on device"},
		{"failed", "", "", "input/output error"},
		{"hung", "fsfreeze -f machine-1", thaw, "hung"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := newExampleSession(t)
			pid := s.mountDisks(mount, thaw, false)
			s.runDirective("production-cluster")
			t.Cleanup(func() { // before the brokers are stopped
				_ = s.command(context.Background(), thaw).Run()
			})

			s.mustRun(fmt.Sprint("logbook topic create busy -p ", partitions))
			s.mustRun("logbook topic create idle -p 3 && seq 30 | logbook produce idle")
			s.mustRun(fmt.Sprintf(eachGroup, "logbook group reset $g idle --to earliest"))
			s.awaitHealthy()

			if tc.strike != "" {
				s.mustRun(tc.strike)
			} else {
				shutDownFileSystem(t, fmt.Sprintf("/proc/%d/cwd/machine-1", pid))
			}
			// A write that meets the hung disk can time out, so these records are not counted.
			s.mustRun("seq -f early-%05000g 240 | logbook produce busy || true")

			s.awaitMatch("logbook status idle", "broker 1 is offline .*"+tc.cause)
			s.mustRun("seq 240 | logbook produce busy")
			s.mustRun("seq 31 60 | logbook produce idle")
			s.mustRun(fmt.Sprintf(eachGroup, "logbook consume idle --group $g --count 60"))
			s.mustRun("logbook topic create new && logbook topic delete new")
			checkRecords := func() {
				assert.Equal(t, s.output("seq 60"), s.output("logbook consume idle | sort -n"))
				assert.Equal(t, s.output("seq 240"),
					s.output("logbook consume busy | grep -v ^early | sort -n"))
			}
			checkRecords()

			if tc.heal != "" {
				s.mustRun(tc.heal)
				s.awaitHealthy()
				checkRecords()
			}
		})
	}
}
