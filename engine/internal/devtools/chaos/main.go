// Chaos runs brokers as processes under client load, injects faults, and verifies that every acknowledged record is
// stored exactly once, in producer order, and is delivered to a consumer group.
//
//	go run ./engine/internal/devtools/chaos --for 10m --brokers 5
//
// The workloads are an idempotent franz-go producer, a Logbook group consumer, exactly-once topic copiers for the Kafka
// and Logbook protocols, and a transactional producer on a compacted topic whose replicas must all serve the committed
// values. librdkafka takes part if kcat is installed; --python and --java add Logbook's Python clients and Apache
// Kafka's Java clients.
//
// The faults are kill -9 of one or all brokers, SIGSTOP, graceful shutdown, one-way and two-way network partitions,
// slow links, and full disks (as root on Linux). The upgrade subcommand runs a rolling upgrade and downgrade under
// load.
//
// The exit code is 1 if a guarantee is violated. A fault injection run ends by printing its results as a table row
// for docs/guarantees.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

type options struct {
	length      time.Duration
	brokers     int
	controllers int
	controller  string
	dir         string
	seed        uint64
	pause       time.Duration
	faults      []string
	kcat        bool
	java        string
	python      bool
}

func main() {
	var o options
	cmd := &cobra.Command{
		Use: "chaos", Short: "Inject faults into broker processes and verify that no record is lost", Args: cobra.NoArgs, SilenceUsage: true,
		RunE: func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), o) },
	}
	f := cmd.Flags()
	f.DurationVar(&o.length, "for", time.Minute, "duration of the test")
	f.IntVar(&o.brokers, "brokers", 3, "number of brokers")
	f.IntVar(&o.controllers, "deciding", 0, "number of brokers, counted from the last, that are dedicated controllers; 0 gives each broker both roles")
	f.StringVar(&o.controller, "controller", "quorum", "quorum, first-alive, or manual (failover is then run after each fault)")
	f.StringVar(&o.dir, "dir", "", "data directory (default: a temporary directory, removed at the end)")
	f.Uint64Var(&o.seed, "seed", 1, "seed for the fault schedule")
	f.DurationVar(&o.pause, "every", 6*time.Second, "interval between faults")
	f.StringSliceVar(&o.faults, "what", faultKinds[:len(faultKinds)-1], "comma-separated faults to inject")
	_, noKcat := exec.LookPath("kcat")
	f.BoolVar(&o.kcat, "kcat", noKcat == nil, "also run librdkafka's producer and consumer; on by default if kcat is installed")
	f.StringVar(&o.java, "java", "", "also run Kafka's Java clients, from the jars in this directory (make kafka fetches them into .build/kafka/lib)")
	f.BoolVar(&o.python, "python", false, "also run Logbook's Python producer and group consumer")
	cmd.AddCommand(upgradeCommand())
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if cmd.ExecuteContext(ctx) != nil {
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	if o.brokers < 1 || o.brokers > 9 {
		return fmt.Errorf("--brokers is %d; it must be between 1 and 9", o.brokers)
	}
	if o.controllers < 0 || o.controllers >= o.brokers {
		return fmt.Errorf("the number of dedicated controllers (--deciding) is %d; it must be between 0 and %d", o.controllers, o.brokers-1)
	}
	for _, kind := range o.faults {
		if !slices.Contains(faultKinds, kind) {
			return fmt.Errorf("unknown fault %q in --what; use %s", kind, strings.Join(faultKinds, ", "))
		}
	}
	if o.dir == "" {
		dir, err := os.MkdirTemp("", "logbook-chaos-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		o.dir = dir
	}
	binary := filepath.Join(o.dir, "logbook")
	if err := build(ctx, ".", binary); err != nil {
		return err
	}
	t, err := newCluster(binary, o)
	if err != nil {
		return err
	}
	defer t.close()
	began := time.Now()
	a, err := newAudit(ctx, t, nil)
	if err != nil {
		return err
	}
	others := newExternalClients(t)
	writing, stopWriting := context.WithCancel(ctx)
	defer stopWriting()
	for _, x := range others {
		if err := x.start(writing, t, a.producer); err != nil {
			return err
		}
	}
	copied, err := startCopiers(ctx, t)
	if err != nil {
		return err
	}
	table, err := startCompactedTable(ctx, writing, t, a.producer)
	if err != nil {
		return err
	}
	if !o.kcat {
		fmt.Println("skipping librdkafka: it needs kcat")
	}
	rng := rand.New(rand.NewPCG(o.seed, 0))
	for end := time.Now().Add(o.length); time.Now().Before(end) && ctx.Err() == nil; {
		what := t.injectFault(rng)
		if o.controller == "manual" {
			t.failover(ctx)
		}
		fmt.Printf("%s left: %s; acknowledged %d, consumed %d", time.Until(end).Round(time.Second), what, a.ackedCount(), a.seenCount())
		wait(ctx, o.pause)
		fmt.Printf("; at most %s without an acknowledgement\n", a.takeLongestGap())
	}
	t.healAll()
	stopWriting()
	problems := append(t.problems, table.verify(ctx), t.checkLogs())
	for _, x := range others {
		problems = append(problems, x.verify(ctx, t))
	}
	problems = append(problems, a.verify(ctx))
	for _, c := range copied {
		problems = append(problems, c.verify(ctx, t, a.sent))
	}
	problem := errors.Join(problems...)
	verdict := "0"
	if problem != nil {
		verdict = "see above"
	}
	fmt.Printf("| %s | %d | %s | %.0f | %d | %s |\n",
		o.controller, o.brokers, strings.Join(t.faultSummary(), ", "), time.Since(began).Minutes(), a.ackedCount(), verdict)
	return problem
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
