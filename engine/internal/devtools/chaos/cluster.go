package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"logbook/engine/client"
	"logbook/engine/internal/testkit/freeport"
)

// cluster is a cluster of broker processes.
type cluster struct {
	// binaries holds the path of each broker's executable. The paths differ during a rolling upgrade.
	binaries    []string
	o           options
	ports       [][3]int // each broker's ports: Logbook's JSON protocol, Kafka protocol, HTTP
	reserved    freeport.Pool
	procs       []*exec.Cmd
	proxy       *proxy // carries inter-broker traffic
	logs        *os.File
	disks       []*disk        // each broker's tmpfs mount; nil unless the run injects disk-full faults
	faultCounts map[string]int // number of injected faults of each kind
	problems    []error        // test failures found while injecting faults, such as stalled replication
}

func newCluster(program string, o options) (*cluster, error) {
	t := &cluster{binaries: slices.Repeat([]string{program}, o.brokers), o: o, ports: make([][3]int, o.brokers), procs: make([]*exec.Cmd, o.brokers)}
	var err error
	for i := range t.ports {
		for k := range t.ports[i] {
			if t.ports[i][k], err = t.reserved.Reserve(); err != nil {
				return nil, err
			}
		}
	}
	if t.proxy, err = newProxy(t.addresses(0)); err != nil {
		return nil, err
	}
	if t.logs, err = os.Create(filepath.Join(o.dir, "brokers.log")); err != nil {
		return nil, err
	}
	t.faultCounts = map[string]int{}
	if slices.Contains(o.faults, "fill") {
		for i := range t.ports {
			d, err := mountDisk(t.dataDir(i))
			if err != nil {
				t.close()
				return nil, fmt.Errorf("cannot mount a tmpfs to simulate a full disk (run as root, or remove \"fill\" from the --what flag): %w", err)
			}
			t.disks = append(t.disks, d)
		}
	}
	return t, nil
}

func (t *cluster) dataDir(i int) string { return filepath.Join(t.o.dir, fmt.Sprint("broker-", i+1)) }

// faultSummary lists each kind of injected fault with its count.
func (t *cluster) faultSummary() (out []string) {
	for _, k := range slices.Sorted(maps.Keys(t.faultCounts)) {
		out = append(out, fmt.Sprintf("%s %d", k, t.faultCounts[k]))
	}
	return out
}

// hasBrokerRole reports whether node i stores partitions. It is false for a dedicated controller.
func (t *cluster) hasBrokerRole(i int) bool { return i < len(t.ports)-t.o.controllers }

// addresses returns each broker's address for one listener: kind 0 is Logbook's JSON protocol, 1 is Kafka and 2 is
// HTTP. Dedicated controllers have no Kafka address.
func (t *cluster) addresses(kind int) []string {
	var out []string
	for i := range t.ports {
		if kind == 1 && !t.hasBrokerRole(i) {
			continue
		}
		out = append(out, fmt.Sprintf("127.0.0.1:%d", t.ports[i][kind]))
	}
	return out
}

// start starts the brokers that are not running.
func (t *cluster) start() error {
	for i := range t.procs {
		if t.procs[i] != nil {
			continue
		}
		peers := []string{fmt.Sprintf("%d=127.0.0.1:%d", i+1, t.ports[i][0])}
		for k := range t.ports {
			if k != i {
				peers = append(peers, fmt.Sprintf("%d=%s", k+1, t.proxy.address(i, k)))
			}
		}
		cmd := exec.Command(t.binaries[i], "serve", "--broker-id", fmt.Sprint(i+1), "--data", t.dataDir(i), "--peers", strings.Join(peers, ","),
			"--broker-port", fmt.Sprint(t.ports[i][0]), "--kafka-port", fmt.Sprint(t.ports[i][1]), "--port", fmt.Sprint(t.ports[i][2]),
			"--controller", t.o.controller, "--partitions", fmt.Sprint(partitions))
		if t.o.controllers > 0 {
			role := "broker"
			if !t.hasBrokerRole(i) {
				role = "controller"
			}
			cmd.Args = append(cmd.Args, "--roles", role)
		}
		cmd.Env = append(os.Environ(), "LOGBOOK_MAINTAIN_EVERY=1s") // run log compaction every second, so that it overlaps with the injected faults
		cmd.Stderr = t.logs
		if err := cmd.Start(); err != nil {
			return err
		}
		t.procs[i] = cmd
	}
	return nil
}

// signal sends s to a broker and waits for it to exit.
func (t *cluster) signal(i int, s syscall.Signal) {
	if t.procs[i] == nil {
		return
	}
	_ = t.procs[i].Process.Signal(s)
	_ = t.procs[i].Wait()
	t.procs[i] = nil
}

// injectFault injects a random fault, undoes it after a while, and returns its description.
func (t *cluster) injectFault(rng *rand.Rand) string {
	i := rng.IntN(len(t.procs))
	outage := time.Duration(500+rng.IntN(3000)) * time.Millisecond
	var what string
	k := pickFault(rng, t.o.faults)
	t.faultCounts[k]++
	switch k {
	case "kill":
		what = fmt.Sprintf("kill -9 of broker %d", i+1)
		t.signal(i, syscall.SIGKILL)
	case "stop":
		what = fmt.Sprintf("broker %d stopped gracefully", i+1)
		t.signal(i, syscall.SIGTERM)
	case "pause":
		what = fmt.Sprintf("broker %d paused", i+1)
		_ = pause(t.procs[i].Process)
		outage += 4 * time.Second
		time.Sleep(outage)
		_ = resume(t.procs[i].Process)
		return fmt.Sprintf("%s for %s", what, outage)
	case "cut":
		if len(t.procs) == 1 {
			return "skipped: a network partition needs at least two brokers"
		}
		what = t.partitionNetwork(rng, i)
		outage += 3 * time.Second
		time.Sleep(outage)
		t.proxy.heal()
		return fmt.Sprintf("%s for %s", what, outage)
	case "slow":
		return t.slowDown(i)
	case "fill":
		outage += 3 * time.Second
		what = fmt.Sprintf("the disk of broker %d is full", i+1)
		if err := t.disks[i].fill(); err != nil {
			return what + ": " + err.Error()
		}
		time.Sleep(outage)
		if err := t.disks[i].free(); err != nil {
			what += ": " + err.Error()
		}
		return fmt.Sprintf("%s for %s", what, outage)
	default:
		what = "kill -9 of all brokers"
		for k := range t.procs {
			t.signal(k, syscall.SIGKILL)
		}
	}
	time.Sleep(outage)
	if err := t.start(); err != nil {
		what += ": " + err.Error()
	}
	return fmt.Sprintf("%s for %s", what, outage)
}

// faultKinds lists the faults that the --what flag can select.
var faultKinds = []string{"kill", "stop", "pause", "cut", "slow", "kill-all", "fill"}

// pickFault picks one of the given kinds of fault at random, favoring some kinds over others.
func pickFault(rng *rand.Rand, kinds []string) string {
	weights := map[string]int{"kill": 3, "stop": 2, "pause": 2, "cut": 3, "slow": 1, "kill-all": 1, "fill": 2}
	var all []string
	for _, k := range kinds {
		for range weights[k] {
			all = append(all, k)
		}
	}
	return all[rng.IntN(len(all))]
}

// partitionNetwork creates a random network partition and returns its description.
func (t *cluster) partitionNetwork(rng *rand.Rand, i int) string {
	all := rng.Perm(len(t.procs))
	switch rng.IntN(4) {
	case 0:
		t.proxy.partition(func(from, to int) bool { return to == i })
		return fmt.Sprintf("broker %d receives nothing", i+1)
	case 1:
		t.proxy.partition(func(from, to int) bool { return from == i })
		return fmt.Sprintf("no broker receives what broker %d sends", i+1)
	case 2:
		t.proxy.partition(func(from, to int) bool { return from == i || to == i })
		return fmt.Sprintf("broker %d is isolated", i+1)
	}
	side := map[int]bool{}
	var names []int
	for _, k := range all[:len(all)/2] {
		side[k] = true
		names = append(names, k+1)
	}
	t.proxy.partition(func(from, to int) bool { return side[from] != side[to] })
	return fmt.Sprintf("brokers %v are partitioned from the others", names)
}

// failover requests a leader election for each test partition. Clusters that run without automatic failover need this
// after a leader fails.
func (t *cluster) failover(ctx context.Context) {
	c, err := client.New(client.Options{Brokers: t.addresses(0), Patience: 2 * time.Second})
	if err != nil {
		return
	}
	defer c.Close()
	for p := range partitions {
		_, _ = c.Failover(ctx, topicName, p) // fails harmlessly if the leader is alive
	}
}

// healAll undoes all faults and gives the cluster time to recover.
func (t *cluster) healAll() {
	t.proxy.heal()
	for _, d := range t.disks {
		_ = d.free()
	}
	for _, p := range t.procs {
		if p != nil {
			_ = resume(p.Process)
		}
	}
	_ = t.start()
	time.Sleep(5 * time.Second)
	if t.o.controller == "manual" {
		t.failover(context.Background())
	}
}

// checkLogs returns an error if a follower has logged that its leader lacks committed records.
func (t *cluster) checkLogs() error {
	logs, err := os.ReadFile(t.logs.Name())
	if err != nil {
		return err
	}

	for line := range bytes.Lines(logs) {
		if bytes.Contains(line, []byte("refusing to truncate committed records")) {
			return fmt.Errorf("a follower paused: %s", bytes.TrimSpace(line))
		}
	}
	return nil
}

func (t *cluster) close() {
	for i := range t.procs {
		t.signal(i, syscall.SIGKILL)
	}
	for _, d := range t.disks {
		d.unmount()
	}
	t.proxy.close()
	t.reserved.Release()
	t.logs.Close()
}
