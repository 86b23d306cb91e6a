// Command brokerbench benchmarks Apache Kafka, Logbook and a minimal baseline broker with the same
// client and workloads, and prints a table of medians. tools/bench runs it for docs/benchmarks.md.
//
// It starts Logbook and the baseline broker itself, on loopback, with data in a temporary directory. It includes Apache Kafka
// when run under engine/kafkaclient/apache/with-kafka. To compare two builds of Logbook instead:
//
//	brokerbench -logbook NEW -compare OLD -only '64 partitions'
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "brokerbench:", err)
		os.Exit(1)
	}
}

func run() error {
	if len(os.Args) == 4 && os.Args[1] == "bare" {
		return serveBare(os.Args[2], os.Args[3])
	}
	b := bench{load: load{quiesce: func() {
		time.Sleep(300 * time.Millisecond) // brokers delete a topic's files asynchronously
		flushPageCache()
	}}}
	var otherBuilds []string
	var only regexp.Regexp
	logbook := flag.String("logbook", "", "path of the logbook binary")
	flag.Func("compare", "path of another logbook binary to measure instead of the bare broker; may be repeated", func(path string) error {
		otherBuilds = append(otherBuilds, path)
		return nil
	})
	flag.TextVar(&only, "only", regexp.MustCompile(""), "run only the workloads with a row that matches this regular expression")
	replicated := flag.Bool("cluster", false, "run the three-broker workloads instead of the single-broker ones")
	remote := flag.Bool("remote", false, "consume from a second network namespace instead; run brokerbench in a namespace of its own, with unshare(1)")
	flag.IntVar(&b.rounds, "rounds", 3, "number of rounds; the median is reported")
	flag.DurationVar(&b.load.duration, "duration", 10*time.Second, "minimum duration of each measurement")
	flag.IntVar(&b.load.records, "records", 500_000, "number of records in a consumed topic; the other data sizes scale with it")
	dir := flag.String("dir", "", "parent of the data directories; should not be on tmpfs")
	flag.Parse()
	if *logbook == "" {
		return errors.New("-logbook is missing; set it to the path of the logbook binary")
	}
	size, workloads := 1, singleBrokerWorkloads()
	switch {
	case *replicated:
		size, workloads = 3, clusterWorkloads()
	case *remote:
		workloads = remoteWorkloads()
	}
	b.workloads = slices.DeleteFunc(workloads, func(w workload) bool {
		return !slices.ContainsFunc(w.rows, func(r row) bool { return only.MatchString(r.name) })
	})
	if len(b.workloads) == 0 {
		return fmt.Errorf("-only %q matches no workload; the names are in docs/benchmarks.md", &only)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	p, err := newProcesses(*dir)
	if err != nil {
		return err
	}
	defer p.stop()
	if *remote {
		p.host = brokerHost
		if p.dial, err = newRemoteDialer(); err != nil {
			return err
		}
	}
	if err := p.startLogbook(ctx, ours, *logbook, size); err != nil {
		return err
	}
	if err := p.addKafka(); err != nil {
		return err
	}
	for _, path := range otherBuilds {
		if err := p.startLogbook(ctx, filepath.Base(path), path, size); err != nil {
			return err
		}
	}
	if size == 1 && len(otherBuilds) == 0 {
		if err := p.startBare(ctx); err != nil {
			return err
		}
	}
	b.targets = p.targets
	if err := b.run(ctx); err != nil {
		return err
	}
	fmt.Print(b.table())
	return nil
}
