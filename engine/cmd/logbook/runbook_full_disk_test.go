//go:build exhaustive

package main

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	smallDiskKiB     = 24 << 10
	printFreeKiB     = "df -k --output=avail machine-%s | tail -1"
	produceOldClicks = "logbook produce clicks old.csv --format csv --time-field time"
)

// fullDisks is a cluster, or a single broker, in which old records of the topic "clicks" have
// filled the small disks. The topic "orders" and its group must survive whatever the runbook does.
type fullDisks struct {
	*exampleSession
	runbook string
	brokers []string
	small   []string // the brokers that have a small disk
}

func TestRunbookAllDisksFull(t *testing.T) {
	t.Parallel()
	procedures := map[string]func(*fullDisks){
		"lower retention": func(d *fullDisks) {
			d.runOn(`^rm DATA/spare`, d.small...)
			d.mustRun(d.step(`^logbook topic alter`))
			d.awaitFreeSpace()
			d.mustRun(d.step(`^logbook topic alter .* --unset`))
			d.awaitMatch("logbook topic describe clicks", `\sretention\.ms=-1\s`)
		},
		"delete the topic": func(d *fullDisks) {
			d.runOn(`^rm DATA/spare`, d.small...)
			d.mustRun(d.step(`^logbook topic delete`))
		},
		"no spare file": func(d *fullDisks) {
			d.runbook = manualSection(d.t, "runbooks.md", "No room on a full disk")
			d.stopBrokers(d.brokers...)
			d.runOn(`^rm -r DATA/topics/TOPIC$`, d.small...)
			d.startBrokers(d.brokers...)
			d.mustRun(d.step(`^logbook topic delete`))
		},
	}

	for _, brokers := range [][]string{{"1"}, {"1", "2", "3"}} {
		for name, follow := range procedures {
			t.Run(fmt.Sprintf("%d brokers/%s", len(brokers), name), func(t *testing.T) {
				t.Parallel()
				d := newFullDisks(t, brokers, brokers)
				if name != "no spare file" {
					d.runOn(`> DATA/spare`, d.small...)
				}

				// All the clicks stay in the active segment, which cannot roll on a full disk.
				d.mustRun("logbook topic create clicks --set segment.ms=36500d")
				d.fillUntilWritesFail()
				for _, id := range d.small { // a failed write gives back some blocks
					d.mustRun("! cat /dev/zero > machine-" + id + "/other-program")
				}
				if len(brokers) == 1 {
					d.fillMetadataBlock()
				}

				follow(d)

				d.awaitFreeSpace()
				d.checkOrders()
			})
		}
	}
}

// The steps are taken at once, long before the periodic retention would run. The log start moves
// beyond the end of the full replica.
func TestRunbookOneDiskFull(t *testing.T) {
	t.Parallel()
	d := newFullDisks(t, []string{"1", "2", "3"}, []string{"1"})
	d.runOn(`> DATA/spare`, "1")
	d.mustRun("logbook topic create clicks --set segment.bytes=2000000")
	d.mustRun("logbook topic move clicks 0 --to 1,2,3")
	d.awaitHealthy()
	for range smallDiskKiB>>10 + 6 {
		d.mustRun(produceOldClicks)
	}
	d.mustRun("seq -f recent-%g 50 | logbook produce clicks")
	require.Less(t, d.freeKiB("1"), 2048)
	d.forceOffline("1")

	general := d.runbook
	d.runbook = manualSection(t, "runbooks.md", "One full disk")
	d.mustRun(d.step(`^logbook topic alter`))
	d.runOn(`^rm DATA/spare`, "1")

	d.awaitFreeSpace()
	assert.Empty(t, d.output("find machine-1 -name 'cut-*.frames'"))
	d.runbook = general
	d.runOn(`> DATA/spare`, "1")
	d.checkOrders()

	// Make the replica that was copied again the only one, so that it serves the read.
	d.mustRun("logbook topic move clicks 0 --to 1")
	d.awaitHealthy()
	assert.Equal(t, d.output("seq -f recent-%g 50"), d.output("logbook consume clicks | grep ^recent"))
}

func newFullDisks(t *testing.T, brokers, small []string) *fullDisks {
	d := &fullDisks{
		exampleSession: newExampleSession(t),
		runbook:        manualSection(t, "runbooks.md", "Full or failing disk"),
		brokers:        brokers,
		small:          small,
	}
	d.mountSmallDisks()

	every := "500ms"
	if len(small) < len(brokers) {
		every = "1h"
	}
	d.mustRun("export LOGBOOK_MAINTAIN_EVERY=" + every)
	if len(brokers) == 1 {
		d.startBrokers("1")
	} else {
		d.runDirective("production-cluster")
	}
	d.mustRun("logbook topic create orders")
	d.mustRun("seq 50 | logbook produce orders")
	d.mustRun("logbook consume orders --group ledger --count 10")

	// About 1 MiB, in 1,000 records.
	var old strings.Builder
	old.WriteString("time,text\n")
	for range 1000 {
		fmt.Fprintf(&old, "2001-01-01T00:00:00Z,%s\n", strings.Repeat(rand.Text(), 39))
	}
	d.writeFile("old.csv", old.String())
	return d
}

func (d *fullDisks) mountSmallDisks() {
	script := ""
	for _, id := range d.small {
		script += fmt.Sprintf("mkdir machine-%s; mount -t tmpfs -o size=%dk none machine-%[1]s; ",
			id, smallDiskKiB)
	}
	d.mountDisks(script, "", true)
}

// mountDisks runs a script in a private mount namespace, in which the session then runs its
// commands. The mounts end with the last of those processes, and the script atExit runs, even if the
// test crashes. With asUser, the script needs no privileges. It returns a process of the namespace.
func (s *exampleSession) mountDisks(script, atExit string, asUser bool) (pid int) {
	unshare, enter := []string{"--mount"}, []string{"--mount", "--wd"}
	if asUser {
		unshare = append(unshare, "--map-root-user")
		enter = append(enter, "--user", "--preserve-credentials")
	}

	script = "exec 2>&1; nsenter --version > /dev/null; " + script + "echo mounted; cat; " + atExit
	holder := exec.Command("unshare", append(unshare, "sh", "-ec", script)...)
	holder.Dir = s.dir
	stdin, err := holder.StdinPipe()
	require.NoError(s.t, err)
	stdout, err := holder.StdoutPipe()
	require.NoError(s.t, err)
	holder.Stderr = holder.Stdout

	if err := holder.Start(); err != nil {
		s.t.Skipf("cannot mount a small disk: %v", err)
	}
	s.t.Cleanup(func() {
		_ = stdin.Close()
		_ = holder.Wait()
	})
	if line, _ := bufio.NewReader(stdout).ReadString('\n'); line != "mounted\n" {
		s.t.Skipf("cannot mount a small disk: %s", line)
	}

	pid = holder.Process.Pid
	s.launcher = append([]string{"nsenter", "--target", strconv.Itoa(pid)}, enter...)
	return pid
}

func (d *fullDisks) startBrokers(ids ...string) {
	if len(d.brokers) == 1 {
		d.awaitOutput(d.start("1", "logbook serve --data machine-1"), "broker is serving")
		return
	}
	for _, id := range ids {
		d.startMachines(id) // one at a time, since a partition without a log stays unhealthy
	}
}

func (d *fullDisks) stopBrokers(ids ...string) {
	for _, id := range ids {
		d.runDirective("stop " + id)
	}
}

// step returns a command of the runbook. It scales the spare file down to the small disks.
func (d *fullDisks) step(pattern string) string {
	return documentedCommand(d.t, d.runbook, pattern,
		"TOPIC", "clicks", "AGE", "86400000", "64M", "2M")
}

func (d *fullDisks) runOn(pattern string, ids ...string) {
	for _, id := range ids {
		d.mustRun(strings.ReplaceAll(d.step(pattern), "DATA", "machine-"+id))
	}
}

// fillUntilWritesFail goes on after a write that merely timed out while the disks had room.
func (d *fullDisks) fillUntilWritesFail() {
	for range 4 * smallDiskKiB >> 10 {
		if _, err := d.run("command " + produceOldClicks + " --timeout 5s"); err == nil {
			continue
		}

		most := 0
		for _, id := range d.small {
			most = max(most, d.freeKiB(id))
		}
		if most < 2048 {
			return
		}
	}
	d.t.Fatal("the disks did not fill up")
}

// fillMetadataBlock uses up the metadata log's last block, where a deletion could still be recorded.
func (d *fullDisks) fillMetadataBlock() {
	for days := 1000; days < 2000; days++ {
		alter := fmt.Sprintf("command logbook topic alter orders --set retention.ms=%dd", days)
		if _, err := d.run(alter + " --timeout 5s"); err != nil {
			return
		}
	}
	d.t.Fatal("the metadata log did not fill up")
}

// forceOffline uses up a broker's last blocks, and waits until it is offline.
func (d *fullDisks) forceOffline(id string) {
	d.mustRun("! cat /dev/zero > machine-" + id + "/other-program")
	d.awaitMatch("command logbook topic alter orders --set retention.ms=$((RANDOM + 9))d --timeout 5s"+
		" && logbook status orders", "broker "+id+" is offline .* no space left on device")
	d.runDirective("await " + id + " fenced yes")
}

func (d *fullDisks) freeKiB(id string) int {
	out := d.output(fmt.Sprintf(printFreeKiB, id))
	free, err := strconv.Atoi(strings.TrimSpace(out))
	require.NoError(d.t, err)
	return free
}

func (d *fullDisks) awaitFreeSpace() {
	for _, id := range d.small {
		d.awaitSuccess(fmt.Sprintf("test $("+printFreeKiB+") -gt %d", id, smallDiskKiB/2))
	}
	if len(d.brokers) > 1 {
		d.awaitHealthy()
	}
}

// checkOrders checks that writes work again, and that no record or committed offset is lost.
func (d *fullDisks) checkOrders() {
	d.mustRun("seq 51 60 | logbook produce orders")

	assert.Equal(d.t, d.output("seq 60"), d.output("logbook consume orders"))
	assert.Equal(d.t, d.output("seq 11 60"), d.output("logbook consume orders --from-group ledger"))
}
