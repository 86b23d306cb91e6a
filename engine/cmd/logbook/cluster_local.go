package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"logbook/engine/internal/testkit/freeport"
	"logbook/engine/metadata"
)

// localCluster runs each broker as a child process.
type localCluster struct {
	dir, controller, acks string
	token                 string // if empty, brokers inherit LOGBOOK_TOKEN
	brokers, controllers  int    // number of brokers and of dedicated controllers; brokers get the lower IDs
	out                   io.Writer
	ports, web, kafka     []int
	reserved              freeport.Pool

	mu      sync.Mutex
	running map[int]*exec.Cmd
	ended   sync.WaitGroup
}

// assignPorts picks the Logbook, HTTP and Kafka ports of n brokers. Each kind counts up from its base port, or uses
// free ports if the base is 0.
func (t *localCluster) assignPorts(n, first, web, kafka int) error {
	for i := range n {
		for _, x := range []struct {
			list  *[]int
			first int
		}{{&t.ports, first}, {&t.web, web}, {&t.kafka, kafka}} {
			port := x.first + i
			if x.first == 0 {
				var err error
				if port, err = t.reserved.Reserve(); err != nil {
					return err
				}
			}
			if port < 1 || port > 65535 {
				return usageError{fmt.Errorf("broker %d would get port %d, but ports are from 1 to 65535; see --first-port, --http-first-port and --kafka-first-port",
					i+1, port)}
			}
			*x.list = append(*x.list, port)
		}
	}
	return nil
}

// joinLoopbackAddresses formats ports as a bootstrap list.
func joinLoopbackAddresses(ports []int) string {
	var out []string
	for _, p := range ports {
		out = append(out, fmt.Sprintf("127.0.0.1:%d", p))
	}
	return strings.Join(out, ",")
}

func (t *localCluster) run(ctx context.Context, in io.Reader) error {
	for i := range t.ports {
		if err := t.start(ctx, i+1); err != nil {
			return err
		}
	}
	fmt.Fprintf(t.out, `
Web UI: http://127.0.0.1:%d/
CLI:    export LOGBOOK_BROKERS=%s
        logbook topic create flights --partitions 3
Kafka:  bootstrap.servers=%s
Try kill -9 on a broker, then press Enter to restart it. Ctrl-C stops the cluster.

`, t.web[0], joinLoopbackAddresses(t.ports), joinLoopbackAddresses(t.kafka[:t.brokers]))
	enter := make(chan struct{})
	go func() {
		for r := bufio.NewReader(in); ; {
			if _, err := readLine(r); err != nil {
				return // standard input is closed; keep the brokers running
			}
			select {
			case enter <- struct{}{}:
			case <-ctx.Done():
				return
			}
		}
	}()
	for {
		select {
		case <-ctx.Done():
			t.ended.Wait()
			return nil
		case <-enter:
			for i := range t.ports {
				t.mu.Lock()
				gone := t.running[i+1] == nil
				t.mu.Unlock()
				if gone {
					if err := t.start(ctx, i+1); err != nil {
						fmt.Fprintln(t.out, err)
					}
				}
			}
		}
	}
}

// start starts a broker process, which is shut down gracefully when ctx is done.
func (t *localCluster) start(ctx context.Context, id int) error {
	exe, err := os.Executable()
	if err != nil {
		return err
	}
	var peers []string
	for i, port := range t.ports {
		peers = append(peers, fmt.Sprintf("%d=127.0.0.1:%d", i+1, port))
	}
	cmd := exec.CommandContext(ctx, exe, "serve", "--broker-id", fmt.Sprint(id), "--broker-port", fmt.Sprint(t.ports[id-1]), "--port", fmt.Sprint(t.web[id-1]),
		"--kafka-port", fmt.Sprint(t.kafka[id-1]),
		"--data", filepath.Join(t.dir, fmt.Sprint("broker-", id)), "--peers", strings.Join(peers, ","), "--acks", t.acks, "--log-format", "json")
	if t.controller != "" {
		cmd.Args = append(cmd.Args, "--controller", t.controller)
	}
	if t.controllers > 0 {
		role := metadata.StoresOnly
		if id > t.brokers {
			role = metadata.DecidesOnly
		}
		cmd.Args = append(cmd.Args, "--roles", role.String())
	}
	// Pass the token in the environment, because other users of the machine can see command-line arguments.
	if t.token != "" {
		cmd.Env = append(os.Environ(), "LOGBOOK_TOKEN="+t.token)
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 15 * time.Second
	terminateWithParent(cmd)
	logs, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	t.mu.Lock()
	t.running[id] = cmd
	t.mu.Unlock()
	fmt.Fprintf(t.out, "broker %d: %s, process %d, http://127.0.0.1:%d/\n", id, fmt.Sprintf("127.0.0.1:%d", t.ports[id-1]), cmd.Process.Pid, t.web[id-1])
	t.ended.Go(func() {
		t.forwardWarnings(ctx, id, logs)
		err := cmd.Wait()
		t.mu.Lock()
		delete(t.running, id)
		t.mu.Unlock()
		if ctx.Err() == nil {
			fmt.Fprintf(t.out, "broker %d: exited (%v); press Enter to restart it\n", id, errors.Join(err))
		}
	})
	return nil
}

// forwardWarnings prints the warnings and errors from a broker's log. During shutdown, every broker logs that its
// peers are gone. To hide that noise, only ERROR lines with an "error" field are printed once ctx is done.
func (t *localCluster) forwardWarnings(ctx context.Context, id int, logs io.Reader) {
	defer func() { _, _ = io.Copy(io.Discard, logs) }() // drain the pipe, or the broker would block on logging
	for r := bufio.NewReader(logs); ; {
		text, err := readLine(r)
		if err != nil && len(text) == 0 {
			return
		}
		text = bytes.TrimSuffix(text, []byte("\n"))
		var line struct {
			Level     string `json:"level"`
			Msg       string `json:"msg"`
			Error     any    `json:"error"`
			Peer      any    `json:"peer"`
			Partition any    `json:"partition"`
		}
		if json.Unmarshal(text, &line) != nil {
			fmt.Fprintf(t.out, "broker %d: %s\n", id, text) // not JSON, so the broker printed it before setting up its logger
			continue
		}
		if line.Level == "ERROR" && line.Error != nil || ctx.Err() == nil && (line.Level == "WARN" || line.Level == "ERROR") {
			if line.Peer != nil {
				line.Msg += fmt.Sprintf(" peer=%v", line.Peer)
			}
			if line.Partition != nil {
				line.Msg += fmt.Sprintf(" partition=%v", line.Partition)
			}
			if line.Error != nil {
				line.Msg += fmt.Sprint(": ", line.Error)
			}
			fmt.Fprintf(t.out, "broker %d: %s\n", id, line.Msg)
		}
	}
}
