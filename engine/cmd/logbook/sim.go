package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/controller"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
	"logbook/engine/sim"
)

// simCmd holds the flags of logbook sim.
type simCmd struct {
	o       *globalFlags
	cfg     sim.Config
	faults  string
	seeds   int
	first   uint64
	file    string
	picture string
	swarm   bool
}

// simClusterFlags configure the cluster and the faults of a simulation.
var simClusterFlags = []string{"controller", "acks", "brokers", "deciding", "min-in-sync", "faults", "transactions"}

// simFlags are all the flags that select which simulations to run.
var simFlags = slices.Concat(simClusterFlags, []string{"swarm", "first", "seeds"})

var (
	swarmConflict = flagRule{"swarm", simClusterFlags, "each seed picks a random configuration"}
	runsOneSeed   = flagRule{"", []string{"seeds"}, "this command runs only the seed given with --first"}
)

func simCommand(o *globalFlags) *cobra.Command {
	s := simCmd{o: o}
	cmd := &cobra.Command{
		Use: "sim", Short: "Test the guarantees in a deterministic simulation with faults", Args: checkArgs(cobra.NoArgs),
		Long: `Sim runs the real broker code in virtual time, with one cluster per seed. Disks crash, and the
network drops, duplicates, reorders and partitions. It checks that no acknowledged record is lost,
that reads are consistent, that replicas agree, and that writes resume after the faults end.

--faults takes these names:

  crash       a power failure, which may lose writes that were not fsynced
  cut         a network partition, in one direction or both
  lossy       messages are dropped, duplicated or delayed
  slow        messages to and from one broker are delayed
  disk error  a broker's disk fails some operations
  silence     a group member stops responding and later resumes
  pause       a broker's process is suspended and later resumes
  drift       a broker's clock runs up to 10% fast or slow
  rot         a bit flips on one broker's disk
  lost disk   a broker restarts with an empty disk
  move        a partition reassignment starts or is canceled
  vote        a voter joins or leaves the controller quorum`,
		Example: `  logbook sim --seeds 1000
  logbook sim --swarm --seeds 5000
  logbook sim --controller first-alive --acks leader --faults cut --seeds 100
  logbook sim shrink --controller first-alive --acks leader --faults cut --first 1 --out lost.json --picture lost.svg
  logbook sim replay lost.json`,
		RunE: func(cmd *cobra.Command, _ []string) error { return s.runInterruptibly(cmd, s.run) },
	}
	f := cmd.PersistentFlags()
	f.StringVar(&s.cfg.Controller, "controller", "manual", controller.KindNames())
	f.StringVar(&s.cfg.Acks, "acks", "quorum", acksHelp)
	f.IntVar(&s.cfg.Brokers, "brokers", 3, "number of brokers")
	f.IntVar(&s.cfg.Deciding, "deciding", 0, "how many of the brokers are dedicated controllers")
	f.IntVar(&s.cfg.MinInSync, "min-in-sync", 2, "min.insync.replicas")
	f.StringVar(&s.faults, "faults", joinFaults(sim.AllFaults), "comma-separated faults to inject; logbook sim --help lists them")
	f.BoolVar(&s.cfg.Transactions, "transactions", false, "add transactional producers")
	f.BoolVar(&s.swarm, "swarm", false, "let each seed choose its own features, faults and cluster, and report the feature pairs exercised")
	f.IntVar(&s.seeds, "seeds", 100, "number of seeds to run")
	f.Uint64Var(&s.first, "first", 1, "the first seed")
	shrink := withRules(&cobra.Command{
		Use: "shrink", Short: "Reduce a failing seed to a minimal schedule", Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return s.runInterruptibly(cmd, s.shrink) },
	}, rules{
		connects:    toNothing,
		onInterrupt: noVerdict,
		nonEmpty:    []string{"out", "picture"},
		conflicts:   []flagRule{swarmConflict},
		ignores:     []flagRule{runsOneSeed},
	})
	shrink.Flags().StringVar(&s.file, "out", "", "file to save the schedule in, for sim replay")
	shrink.Flags().StringVar(&s.picture, "picture", "", "write a space-time diagram here (SVG)")
	replay := withRules(&cobra.Command{
		Use: "replay FILE", Short: "Run a saved schedule again", Args: checkArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, a []string) error { return s.replay(cmd, a[0]) },
	}, rules{
		connects:    toNothing,
		onInterrupt: noVerdict,
		nonEmpty:    []string{"picture"},
		conflicts:   []flagRule{{"", simFlags, "the schedule file defines the simulation"}},
	})
	replay.Flags().StringVar(&s.picture, "picture", "", "write a space-time diagram here (SVG)")
	table := withRules(&cobra.Command{
		Use: "table", Short: "Print the table of guarantees under each fault", Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return s.runInterruptibly(cmd, s.table) },
	}, rules{
		connects:    toNothing,
		onInterrupt: noVerdict,
		conflicts: []flagRule{
			{"", simClusterFlags, "the table covers every configuration"},
			{"", []string{"swarm"}, "the table tests one fault at a time"},
		},
	})
	cmd.AddCommand(shrink, replay, s.playCommand(), table)
	return withRules(cmd, rules{
		connects:    toNothing,
		onInterrupt: noVerdict,
		conflicts:   []flagRule{swarmConflict},
	})
}

// runInterruptibly runs a simulation in a goroutine and returns early on Ctrl-C, because simulations cannot be
// canceled.
func (s *simCmd) runInterruptibly(cmd *cobra.Command, run func(out, errOut io.Writer) error) error {
	if s.seeds < 1 {
		return usageError{fmt.Errorf("--seeds is %d; it must be at least 1", s.seeds)}
	}
	_, err := schedule.Interruptibly(cmd.Context(), func() (struct{}, error) {
		return struct{}{}, run(cmd.OutOrStdout(), cmd.ErrOrStderr())
	})
	return err
}

// faultKinds are the valid values of --faults.
var faultKinds = append(slices.Clone(sim.EveryFault), sim.Move, sim.Vote)

func joinFaults(faults []sim.Fault) string {
	var out []string
	for _, f := range faults {
		out = append(out, string(f))
	}
	return strings.Join(out, ",")
}

// config returns the simulation configuration for the first seed.
func (s *simCmd) config() (sim.Config, error) {
	if s.swarm {
		return sim.SwarmConfig(s.first), nil
	}
	c := s.cfg
	c.Seed = s.first
	var err error
	if c.Acks, err = parseAcks(c.Acks); err != nil {
		return c, err
	}
	for name := range strings.SplitSeq(s.faults, ",") {
		f := sim.Fault(strings.TrimSpace(name))
		if !slices.Contains(faultKinds, f) {
			return c, usageError{fmt.Errorf("unknown fault %q; choose from %s", name, joinFaults(faultKinds))}
		}
		c.Faults = append(c.Faults, f)
	}
	return c, nil
}

func (s *simCmd) run(out, errOut io.Writer) error {
	c, err := s.config()
	if err != nil {
		return err
	}
	bar := newProgressBar(errOut, int64(s.seeds), "simulating")
	began := time.Now()
	var bad []sim.Result
	var swarm sim.SwarmReport
	if done := func() { _ = bar.Add(1) }; s.swarm {
		swarm, err = sim.RunSwarm(s.first, s.seeds, done)
		bad = swarm.Failed
	} else {
		bad, err = sim.Seeds(func(seed uint64) sim.Config { c := c; c.Seed = seed; return c }, s.first, s.seeds, done)
	}
	_ = bar.Finish()
	if err != nil {
		return usageError{err}
	}
	took := time.Since(began)
	type found struct {
		Seed       uint64   `json:"seed"`
		Violations []string `json:"violations"`
	}
	report := struct {
		Seeds     int      `json:"seeds"`
		Violated  int      `json:"violated"`
		PerMinute float64  `json:"seeds_per_minute"`
		Found     []found  `json:"found"`
		Features  []string `json:"features,omitempty"`
		Pairs     [][]int  `json:"feature_pairs,omitempty"`
	}{s.seeds, len(bad), float64(s.seeds) / took.Minutes(), []found{}, swarm.Features, swarm.Pairs}
	for _, r := range bad {
		report.Found = append(report.Found, found{r.Schedule.Config.Seed, r.Violations})
	}
	if err := s.o.print(out, report, func(w io.Writer) {
		if s.swarm {
			fmt.Fprint(w, swarm)
		}
		for i, f := range report.Found {
			if i < 10 {
				fmt.Fprintf(w, "seed %d: %s\n", f.Seed, strings.Join(f.Violations, "; "))
			}
		}
		fmt.Fprintf(w, "%s, %d with violations, %.0f seeds per minute\n", quantity.Count(int64(report.Seeds), "seed"), report.Violated, report.PerMinute)
	}); err != nil {
		return err
	}
	if len(bad) > 0 {
		return fmt.Errorf(`%s of %d had violations; to minimize one, run "logbook sim shrink" with the same flags and --first %d`,
			quantity.Count(int64(len(bad)), "seed"), s.seeds, bad[0].Schedule.Config.Seed)
	}
	return nil
}

func (s *simCmd) shrink(out, errOut io.Writer) error {
	c, err := s.config()
	if err != nil {
		return err
	}
	bar := newProgressBar(errOut, -1, "shrinking")
	r, err := sim.Shrink(sim.Plan(c))
	_ = bar.Finish()
	if err != nil {
		return err
	}
	if s.file != "" {
		if err := os.WriteFile(s.file, r.Schedule.Encode(), 0o644); err != nil {
			return err
		}
	}
	return s.printResult(out, r)
}

func (s *simCmd) replay(cmd *cobra.Command, file string) error {
	saved, err := s.loadSchedule([]string{file})
	if err != nil {
		return err
	}
	r, err := schedule.Interruptibly(cmd.Context(), func() (sim.Result, error) { return sim.Run(saved) })
	if err != nil {
		return err
	}
	return s.printResult(cmd.OutOrStdout(), r)
}

// printResult prints a simulation's fault schedule, trace and violations, and writes its diagram if --picture is set.
func (s *simCmd) printResult(out io.Writer, r sim.Result) error {
	if s.picture != "" {
		if err := os.WriteFile(s.picture, []byte(r.Diagram), 0o644); err != nil {
			return err
		}
	}
	return s.o.print(out, map[string]any{"schedule": r.Schedule, "violations": r.Violations, "trace_hash": fmt.Sprintf("%016x", r.Hash)}, func(w io.Writer) {
		for _, step := range r.Schedule.Steps {
			fmt.Fprintln(w, step)
		}
		fmt.Fprintf(w, "\n%s\n", r.Trace)
		for _, v := range r.Violations {
			fmt.Fprintln(w, "violated:", v)
		}
		fmt.Fprintf(w, "trace %016x\n", r.Hash)
	})
}

func (s *simCmd) table(out, errOut io.Writer) error {
	bar := newProgressBar(errOut, int64(s.seeds*len(sim.Promises())), "simulating")
	cells, err := sim.Table(s.first, s.seeds, 10*s.seeds, func() { _ = bar.Add(1) })
	_ = bar.Finish()
	if err != nil {
		return err
	}
	broken := 0
	for _, c := range cells {
		if c.Promised && c.Violated > 0 {
			broken++
		}
	}
	if err := s.o.print(out, cells, func(w io.Writer) { fmt.Fprint(w, sim.Markdown(cells)) }); err != nil {
		return err
	}
	if broken > 0 {
		return fmt.Errorf("the simulations violated %s; see the table above", quantity.Count(int64(broken), "guarantee"))
	}
	return nil
}
