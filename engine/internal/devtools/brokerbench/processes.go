package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"logbook/engine/internal/testkit/freeport"
)

// The two ends of the veth pair of -remote. The addresses are from a range that is reserved for benchmarks (RFC 2544).
const (
	brokerHost = "198.18.0.1"
	clientHost = "198.18.0.2"
)

// processes starts and stops the brokers under test.
type processes struct {
	dir      string
	host     string // the address that the brokers listen on
	dial     dialFunc
	targets  []target
	started  []*exec.Cmd
	reserved freeport.Pool
}

func newProcesses(parentDir string) (*processes, error) {
	dir, err := os.MkdirTemp(parentDir, "brokerbench-")
	return &processes{dir: dir, host: "127.0.0.1"}, err
}

// addKafka adds the Apache Kafka cluster that the with-kafka script has started, if any.
func (p *processes) addKafka() error {
	addresses := os.Getenv("LOGBOOK_TEST_KAFKA")
	if addresses == "" {
		return nil
	}
	t := target{name: apache, product: apache, addresses: strings.Split(addresses, ","), dial: p.dial}
	for i := range t.addresses {
		text, err := os.ReadFile(filepath.Join(os.Getenv("LOGBOOK_TEST_KAFKA_DATA"), "..", fmt.Sprintf("pid-%d", i+1)))
		if err != nil {
			return err
		}
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		if err != nil {
			return err
		}
		t.pids = append(t.pids, pid)
	}
	p.targets = append(p.targets, t)
	return nil
}

func (p *processes) startBare(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	ports, err := p.freePorts(1)
	if err != nil {
		return err
	}
	address := net.JoinHostPort(p.host, ports[0])
	return p.start(ctx, target{name: bare, product: bare, addresses: []string{address}}, exec.Command(self, "bare", filepath.Join(p.dir, "bare"), address))
}

func (p *processes) startLogbook(ctx context.Context, name, program string, brokers int) error {
	ports, err := p.freePorts(2 * brokers)
	if err != nil {
		return err
	}
	kafkaPorts, peerPorts := ports[:brokers], ports[brokers:]
	var peers []string
	for i, port := range peerPorts {
		peers = append(peers, fmt.Sprintf("%d=127.0.0.1:%s", i+1, port))
	}
	t := target{name: name, product: ours}
	var commands []*exec.Cmd
	for i, port := range kafkaPorts {
		c := exec.Command(program, "serve", "--data", filepath.Join(p.dir, port), "--host", p.host,
			"--kafka-port", port, "--broker-port", peerPorts[i], "--port", "0", "--log-level", "error")
		if brokers > 1 {
			c.Args = append(c.Args, "--broker-id", strconv.Itoa(i+1), "--peers", strings.Join(peers, ","))
		} else {
			c.Args = append(c.Args, "--maintain-every", "300ms")
		}
		t.addresses, commands = append(t.addresses, net.JoinHostPort(p.host, port)), append(commands, c)
	}
	return p.start(ctx, t, commands...)
}

func (p *processes) freePorts(n int) (ports []string, err error) {
	for range n {
		port, err := p.reserved.Reserve()
		if err != nil {
			return nil, err
		}
		ports = append(ports, strconv.Itoa(port))
	}
	return ports, nil
}

// start launches the brokers of a cluster to benchmark. It waits until a topic can be created with a replica on every
// broker.
func (p *processes) start(ctx context.Context, t target, brokers ...*exec.Cmd) error {
	for _, c := range brokers {
		c.Stdout, c.Stderr = os.Stderr, os.Stderr
		if err := c.Start(); err != nil {
			return err
		}
		p.started = append(p.started, c)
		t.pids = append(t.pids, c.Process.Pid)
	}
	t.dial = p.dial
	p.targets = append(p.targets, t)
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return waitUntil(ctx, t.name+" to start", func() (bool, error) {
		return trial{target: t}.withTopic(ctx, 1, len(brokers), func(*kadm.Client, string) error { return nil }) == nil, nil
	})
}

// quiesce waits until the disk is idle. Brokers delete a topic's files asynchronously, and deleting
// gigabytes can stall every fsync for seconds.
func (p *processes) quiesce() {
	const noise = 1 << 20
	for {
		before := freeSpace(p.dir)
		time.Sleep(300 * time.Millisecond)
		flushPageCache()
		if freeSpace(p.dir) < before+noise {
			return
		}
	}
}

func (p *processes) stop() {
	for _, c := range p.started {
		_ = c.Process.Kill()
	}
	for _, c := range p.started {
		_ = c.Wait()
	}
	p.reserved.Release()
	_ = os.RemoveAll(p.dir)
}

// residentMemory returns a process's resident memory in MB.
func residentMemory(pid int) (float64, error) {
	out, err := exec.Command("ps", "-o", "rss=", "-p", strconv.Itoa(pid)).Output()
	var kib float64
	if err == nil {
		_, err = fmt.Sscan(string(out), &kib)
	}
	if err != nil {
		return 0, fmt.Errorf("reading the memory use of process %d with ps: %w", pid, err)
	}
	return kib * 1024 / 1e6, nil
}
