package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// externalClient is a client library that runs in separate processes. Its producer reads numbers from standard input and exits
// with 0 only if all were acknowledged; its consumers print the values they receive.
type externalClient struct {
	name        string
	atLeastOnce bool // retries may duplicate records
	produce     *exec.Cmd
	consume     []*exec.Cmd
	in          io.WriteCloser
	sent        int
	producer    sync.WaitGroup

	mu   sync.Mutex
	seen []map[string]bool // for each consumer process, the values that it has received
}

// newExternalClients returns the clients that the options enable.
func newExternalClients(t *cluster) []*externalClient {
	brokers := strings.Join(t.addresses(1), ",")
	var out []*externalClient
	if t.o.kcat {
		const topic = "audit-librdkafka"
		out = append(out, &externalClient{name: topic, produce: exec.Command("kcat", "-P", "-E", "-q", "-b", brokers, "-t", topic, "-p", "0",
			"-X", "enable.idempotence=true", "-X", "message.timeout.ms=600000", "-X", "linger.ms=5")})
	}
	if t.o.java != "" {
		const topic = "audit-java"
		java := func(args ...string) *exec.Cmd {
			options := []string{"-Xmx256m", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
				"-cp", t.o.java + "/*", "engine/internal/devtools/chaos/Client.java"}
			return exec.Command("java", append(options, args...)...)
		}
		out = append(out, &externalClient{name: topic, produce: java("produce", brokers, topic), consume: []*exec.Cmd{
			java("consume", brokers, topic, "classic"), java("consume", brokers, topic, "consumer"),
		}})
	}
	if t.o.python {
		const topic = "audit-python"
		python := func(what string) *exec.Cmd {
			cmd := exec.Command("python3", "engine/internal/devtools/chaos/client.py", what, strings.Join(t.addresses(0), ","), topic)
			cmd.Env = append(os.Environ(), "PYTHONPATH=engine/sdk/python/src")
			return cmd
		}
		out = append(out, &externalClient{name: topic, atLeastOnce: true, produce: python("produce"), consume: []*exec.Cmd{python("consume")}})
	}
	return out
}

// feedInterval is the pause between writes of 100 record values to the producer process's standard input.
const feedInterval = 50 * time.Millisecond

func (o *externalClient) start(ctx context.Context, t *cluster, k *kgo.Client) error {
	first, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	// Write a first record, which auto-creates the topic.
	if err := k.ProduceSync(first, &kgo.Record{Topic: o.name, Partition: 0, Value: []byte("0")}).FirstErr(); err != nil {
		return err
	}
	o.sent = 1
	var err error
	if o.in, err = o.produce.StdinPipe(); err != nil {
		return err
	}
	o.produce.Stderr = t.logs
	if err := o.produce.Start(); err != nil {
		return err
	}
	for i, c := range o.consume {
		o.seen = append(o.seen, map[string]bool{})
		c.Stderr = t.logs
		out, err := c.StdoutPipe()
		if err == nil {
			err = c.Start()
		}
		if err != nil {
			return err
		}
		go func() {
			for lines := bufio.NewScanner(out); lines.Scan(); {
				o.mu.Lock()
				o.seen[i][lines.Text()] = true
				o.mu.Unlock()
			}
		}()
	}
	o.producer.Go(func() {
		for ctx.Err() == nil {
			for range 100 {
				if _, err := fmt.Fprintln(o.in, o.sent); err != nil {
					return // the producer process has exited; the final check reports its error
				}
				o.sent++
			}
			wait(ctx, feedInterval)
		}
	})
	return nil
}

// verify waits for the producer, then checks the topic and the records that the consumers received.
func (o *externalClient) verify(ctx context.Context, t *cluster) error {
	o.producer.Wait()
	o.in.Close()
	ended := make(chan error, 1)
	go func() { ended <- o.produce.Wait() }()
	select {
	case err := <-ended:
		if err != nil {
			return fmt.Errorf("%s: the producer failed: %w; see brokers.log", o.name, err)
		}
	case <-time.After(recoveryTimeout):
		return fmt.Errorf("%s: writes did not resume after the faults stopped", o.name)
	}
	r, err := kgo.NewClient(kgo.SeedBrokers(t.addresses(1)...), kgo.ConsumeTopics(o.name), kgo.DisableFetchSessions())
	if err != nil {
		return err
	}
	defer r.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*recoveryTimeout)
	defer cancel()
	var problems []error
	for n := 0; n < o.sent; {
		r.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if v, err := strconv.Atoi(string(r.Value)); o.atLeastOnce && err == nil && v < n {
				return // skip a duplicate caused by a producer retry
			}
			if string(r.Value) != fmt.Sprint(n) && len(problems) == 0 {
				problems = append(problems, fmt.Errorf("%s: got value %s, want %d: a record was lost, duplicated or out of order", o.name, r.Value, n))
			}
			n++
		})
		if ctx.Err() != nil {
			return errors.Join(append(problems, fmt.Errorf("%s: %d records were acknowledged, but only %d can be read", o.name, o.sent, n))...)
		}
	}
	fmt.Printf("%s: %d acknowledged, each stored%s, in order\n", o.name, o.sent, map[bool]string{false: " once", true: ""}[o.atLeastOnce])
	for i, c := range o.consume {
		count := func() int {
			o.mu.Lock()
			defer o.mu.Unlock()
			return len(o.seen[i])
		}
		for ctx.Err() == nil && count() < o.sent {
			wait(ctx, 100*time.Millisecond)
		}
		fmt.Printf("%s: consumer %d received %d records\n", o.name, i+1, count())
		if n := count(); n < o.sent {
			problems = append(problems, fmt.Errorf("%s: consumer %d never received %d of %d records", o.name, i+1, o.sent-n, o.sent))
		}
		_ = c.Process.Kill()
		_ = c.Wait()
	}
	return errors.Join(problems...)
}
