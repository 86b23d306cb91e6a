// Command brokerbench benchmarks Apache Kafka, Logbook and a minimal baseline broker with the same
// client and workloads, and prints a table of medians, and of ratios with their confidence intervals.
// tools/bench runs it for docs/benchmarks.md.
//
// It starts Logbook and the baseline broker itself, on loopback, with data in a temporary directory. It includes Apache Kafka
// when run under engine/kafkaclient/apache/with-kafka. To compare two builds of Logbook:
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
	"runtime"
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
	b := bench{flush: flushPageCache}
	var otherBuilds []string
	var only regexp.Regexp
	logbook := flag.String("logbook", "", "path of the logbook binary")
	flag.Func("compare", "path of another logbook binary to measure; may be repeated", func(path string) error {
		otherBuilds = append(otherBuilds, path)
		return nil
	})
	flag.TextVar(&only, "only", regexp.MustCompile(""), "run only the workloads with a row that matches this regular expression")
	section := flag.String("section", "one", "the table to measure: one or three (brokers), client (stream.Member on Apache Kafka), "+
		"or remote (a consumer in a second network namespace; run brokerbench under unshare(1))")
	flag.IntVar(&b.rounds, "rounds", 9, "number of rounds; an interval needs six, with those of earlier starts")
	flag.DurationVar(&b.load.duration, "duration", 2*time.Second, "length of a turn")
	flag.DurationVar(&b.warmup, "warmup", 3*time.Second, "minimum warm-up of Apache Kafka for each workload; "+
		"the first gets eight times that, or twenty in a cluster")
	samplesFile := flag.String("samples", "", "JSON file with the samples of earlier starts of the brokers, "+
		"to which this run adds its own")
	flag.IntVar(&b.load.records, "records", 250_000, "number of records in a consumed topic; the other data sizes scale with it")
	dir := flag.String("dir", "", "parent of the data directories; should not be on tmpfs")
	flag.Parse()
	if *logbook == "" {
		return errors.New("-logbook is missing; set it to the path of the logbook binary")
	}
	if b.rounds < 1 || b.load.duration <= 0 || b.load.records < 5000 { // a segment must hold a batch
		return fmt.Errorf("-rounds %d, -duration %v or -records %d is too small; the minimums are 1, 1ns and 5000",
			b.rounds, b.load.duration, b.load.records)
	}
	workloads := map[string][]workload{
		"one": singleBrokerWorkloads(), "three": clusterWorkloads(),
		"remote": remoteWorkloads(), "client": clientWorkloads(),
	}[*section]
	if workloads == nil {
		return fmt.Errorf("-section %q is unknown; choose one, three, remote or client", *section)
	}
	b.workloads = slices.DeleteFunc(workloads, func(w workload) bool {
		return !slices.ContainsFunc(w.rows, func(r row) bool { return only.MatchString(r.name) })
	})
	if len(b.workloads) == 0 {
		return fmt.Errorf("-only %q matches no workload; the names are in docs/benchmarks.md", &only)
	}

	if *section != "client" {
		// Otherwise the client collects its small heap after every few fetches, which takes so much
		// of the machine that it hides the differences between the brokers.
		defer runtime.KeepAlive(make([]byte, 64<<20))
	}

	if *samplesFile != "" {
		var err error
		if b.starts, err = readSamples(*samplesFile); err != nil {
			return err
		}
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	p, err := newProcesses(*dir)
	if err != nil {
		return err
	}
	defer p.stop()
	b.load.quiesce = p.quiesce
	if b.targets, err = startTargets(ctx, p, *section, *logbook, otherBuilds); err != nil {
		return err
	}
	if err := b.run(ctx); err != nil {
		return err
	}
	fmt.Print(b.table())
	if *samplesFile == "" {
		return nil
	}
	return writeSamples(*samplesFile, b.starts)
}

// startTargets starts the brokers of a section, and returns the columns of its table.
func startTargets(
	ctx context.Context, p *processes, section, logbook string, otherBuilds []string,
) (_ []target, err error) {
	size := 1
	switch section {
	case "client":
		if err := p.addKafka(); err != nil {
			return nil, err
		}
		if len(p.targets) == 0 {
			return nil, errors.New("-section client needs Apache Kafka; run brokerbench under with-kafka")
		}
		return clientTargets(p.targets[0]), nil
	case "three":
		size = 3
	case "remote":
		p.host = brokerHost
		if p.dial, err = newRemoteDialer(); err != nil {
			return nil, err
		}
	}

	if err := p.startLogbook(ctx, ours, logbook, size); err != nil {
		return nil, err
	}
	if err := p.addKafka(); err != nil {
		return nil, err
	}
	for _, path := range otherBuilds {
		if err := p.startLogbook(ctx, filepath.Base(path), path, size); err != nil {
			return nil, err
		}
	}
	if size == 1 {
		err = p.startBare(ctx)
	}
	return p.targets, err
}
