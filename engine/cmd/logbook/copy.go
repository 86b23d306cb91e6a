package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"logbook/engine"
	"logbook/engine/metadata"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/engine/stream"
	"logbook/engine/wire"
	"logbook/internal/shell"
)

func copyCommand(o *globalFlags) *cobra.Command {
	var opt mirror.Options
	var verify bool
	cmd := &cobra.Command{
		Use: "copy FROM TO", Short: "Copy topics and committed offsets from one log to another", Args: checkArgs(cobra.ExactArgs(2)),
		SuggestFor: []string{"backup", "restore", "export", "mirror"},
		Long: `Copy copies topics, records (with keys, headers and timestamps) and committed offsets. FROM and TO
are each a directory, logbook://HOST:PORT or kafka://HOST:PORT,…. For a running broker, give its
address. For other programs' directories, see logbook import. Credentials, TLS and SASL options go
in the address:

  logbook://:TOKEN@host:9400?tls=true&ca=FILE
  kafka://USER:PASSWORD@a:9092,b:9092?tls=true&sasl=scram-sha-512

Missing topics are created. Every run gives the target the settings in effect at the source,
including retention inherited from the brokers, and warns of those that stay different. Batches
keep their compression. Offsets start at 0 in the target. Committed offsets and the start offsets
of share groups are translated, and replace those in the target, even if a group moves back.
Groups get their settings too.

Run the copy again to resume it or to refresh a backup: nothing is copied twice, and keys deleted
from a compacted topic are deleted in the target too. The copy refuses a topic that anything else
has written to in the target, or in which a selected group has offsets only in the target.

Each partition is copied up to its high watermark, and the committed offsets are copied last. An
open transaction hides the records behind it, so the copy waits for it. A topic or group that cannot
be copied does not stop the others: it is named at the end, and the exit code is not 0.

Any pause in the records can end --follow, so to migrate, take the steps in "logbook help migrate".`,
		Example: `  logbook copy data logbook://127.0.0.1:9400
  logbook copy logbook://127.0.0.1:9400 kafka://kafka-1:9092 --topic flights --verify
  logbook copy logbook://127.0.0.1:9400 kafka://kafka-1:9092 --follow 10s`,
		RunE: func(cmd *cobra.Command, a []string) error {
			if _, err := os.Stat(a[0]); err != nil && !strings.Contains(a[0], "://") {
				return usageError{fmt.Errorf("cannot open the source: %w; give a directory, logbook://HOST:PORT or kafka://HOST:PORT", err)}
			}
			if err := checkSource(a[0], a[1]); err != nil {
				return err
			}
			from, err := openForCopy(a[0])
			if errors.Is(err, metadata.ErrOtherController) {
				return fmt.Errorf("cannot copy directory %s directly, because it belongs to one broker of a cluster; start the cluster and run: "+
					"logbook copy logbook://HOST:PORT %s", a[0], shell.Quote(redactPassword(a[1])))
			}
			if err != nil {
				return err
			}
			defer from.Close()
			return copyLog(cmd, o, from, a[1], opt, verify)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&opt.Topics, "topic", nil, "topic to copy; may be repeated (default all)")
	durationVar(f, &opt.Follow, "follow", 0, "keep copying until the source has been idle for this long")
	durationVar(f, &opt.TransactionWait, "transaction-wait", 75*time.Second, "how long to wait for open transactions in the source before failing")
	f.StringSliceVar(&opt.Groups, "group", nil, "group whose committed offsets to copy; may be repeated (default all)")
	addCopyFlags(f, &opt)
	f.BoolVar(&verify, "verify", false, "verify that the target has every committed record and at least the source's retention")
	return withRules(cmd, rules{
		connects:    toArguments,
		onInterrupt: copyAdvice,
		nonEmpty:    []string{"group", "skip-group", "topic"},
		conflicts:   []flagRule{credentialsInAddress},
	})
}

// openForCopy opens a log. For a directory it disables retention, so that reading an old backup does not delete its
// records.
func openForCopy(address string) (*opener.Log, error) {
	return opener.OpenWith(address, engine.Options{ManualMaintenance: true})
}

// checkSource rejects a source directory that is not a Logbook data directory, because opening it would create an
// empty log there. It also rejects a target inside the source.
func checkSource(from, to string) error {
	if strings.Contains(from, "://") {
		return nil
	}
	has := func(dir string, names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool {
			_, err := os.Stat(filepath.Join(dir, name))
			return err == nil
		})
	}
	switch {
	// cluster.meta marks a PyStream or legacy Logbook directory, and meta.properties a Kafka one. Let those pass, because
	// opening another program's directory fails with a more specific error.
	case has(from, "__cluster_metadata", "topics", "cluster.meta", "meta.properties"):
		return checkTargetOutside(from, to)
	case has(from, "log.meta"):
		return fmt.Errorf("the source %s is a single partition; specify the whole data directory (the one that contains topics/)", from)
	}
	entries, _ := os.ReadDir(from) // the listing only improves the error message, so a failure is ignored
	for _, e := range entries {
		if below := filepath.Join(from, e.Name()); has(below, "__cluster_metadata", "topics") {
			return fmt.Errorf("%s is not a data directory; did you mean %s?", from, below)
		}
	}
	return fmt.Errorf(`%s is not a Logbook data directory; use "logbook import" for other programs' data`, from)
}

// checkTargetOutside rejects a target that is the source directory or lies inside it.
func checkTargetOutside(from, to string) error {
	if strings.Contains(to, "://") {
		return nil
	}
	source, err := os.Stat(from)
	if err != nil {
		return nil // ignore the error here; the caller reports it when it opens the source
	}
	at, err := filepath.Abs(to)
	for err == nil {
		if info, serr := os.Stat(at); serr == nil && os.SameFile(source, info) {
			return usageError{fmt.Errorf("target %s is inside the source %s; choose another directory", to, from)}
		}
		if filepath.Dir(at) == at {
			break
		}
		at = filepath.Dir(at)
	}
	return err
}

// addCopyFlags adds the flags that copy and import share.
func addCopyFlags(f *pflag.FlagSet, opt *mirror.Options) {
	f.IntVar(&opt.Replication, "replication", 0, "replication factor of created topics; 0 uses the target's default")
	f.BoolVar(&opt.DefaultSettings, "default-settings", false, "use the target's default topic settings instead of the source's")
	f.StringArrayVar(&opt.SkipGroups, "skip-group", nil, "group to leave as it is in the target; may be repeated")
	f.BoolVar(&opt.SkipShareGroups, "skip-share-groups", false, "leave out the share groups, whose consumers then skip their waiting records")
	f.Var((*byteSize)(&opt.Rate), "rate", "maximum bytes per second, such as 10MB; 0 means no limit")
}

// checkReachable waits up to --timeout for the source or target of a copy to respond. The copy itself has no deadline
// and tolerates longer outages.
func (o *globalFlags) checkReachable(ctx context.Context, log *opener.Log) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(o.timeout, 30*time.Second))
	defer cancel()
	_, err := log.Topics(ctx)
	if e, ok := errors.AsType[*wire.Error](err); ok && e.Code == wire.Unauthorized {
		return &hintedError{err, exitFailed, "put the credentials in the address: logbook://USER:PASSWORD@HOST:PORT or logbook://:TOKEN@HOST:PORT"}
	}
	if log.Kind() == opener.Kafka {
		return hintKafkaPort(err)
	}
	return err
}

// copyLog copies the source's topics and committed offsets to the target address, and prints a summary.
func copyLog(cmd *cobra.Command, o *globalFlags, from *opener.Log, target string, opt mirror.Options, verify bool) error {
	// Check the source first, so that an unreachable source does not leave an empty target behind.
	if err := o.checkReachable(cmd.Context(), from); err != nil {
		return err
	}
	to, err := openForCopy(target)
	if err != nil {
		return err
	}
	defer to.Close()
	if err := o.checkReachable(cmd.Context(), to); err != nil {
		return err
	}
	for _, list := range [][]string{opt.Topics, opt.Groups} {
		for i, name := range list {
			list[i] = strings.TrimSpace(name) // accept --topic 'orders, flights'
		}
	}
	err = checkGroups(cmd.Context(), from, opt.Groups)
	if _, unknown := errors.AsType[*unknownGroupError](err); unknown && opt.Follow > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %v; the copy fails unless it appears before the end\n", err)
	} else if err != nil && opt.Follow == 0 {
		return err
	}

	bar := newProgressBar(cmd.ErrOrStderr(), -1, "copying")
	opt.Copied = func(_ string, records int) { _ = bar.Add(records) }
	// Do not wait for open transactions if --transaction-wait is 0, or if the source is another program's data files,
	// where an open transaction never ends. The value -1 disables the wait.
	if opt.TransactionWait == 0 || from.Kind() == opener.Foreign {
		opt.TransactionWait = -1
	}
	var printing sync.Mutex
	opt.Waiting = func(p stream.Partition, offset int64) {
		printing.Lock()
		defer printing.Unlock()
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: waiting up to %v for the open transaction at offset %d to end\n", p, opt.TransactionWait, offset)
	}
	report, copyErr := mirror.Copy(cmd.Context(), from.Client, to.Client, opt)
	_ = bar.Finish()
	for _, warning := range report.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
	}
	if err := cmd.Context().Err(); err != nil {
		return errors.Join(copyErr, err)
	}
	if copyErr != nil && len(report.Partitions) == 0 {
		return copyErr
	}
	if opt.Follow > 0 {
		copyErr = errors.Join(copyErr, checkGroups(cmd.Context(), from, opt.Groups))
	}
	if verify {
		if err := verifyCopy(cmd, from, to, report); err != nil {
			return errors.Join(copyErr, err)
		}
	}
	for _, t := range from.Tails() {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s ends with an incomplete record (%d bytes at position %d), which was not copied\n",
			t.Partition, t.File, t.Bytes, t.Position)
	}
	return errors.Join(copyErr, o.print(cmd.OutOrStdout(), report, func(w io.Writer) { printReport(w, report, verify && copyErr == nil) }))
}

// checkGroups returns an *unknownGroupError for the first of the groups that the source lacks.
func checkGroups(ctx context.Context, from *opener.Log, groups []string) error {
	if len(groups) == 0 {
		return nil
	}
	existing, err := from.Groups(ctx)
	if err != nil {
		return err
	}

	for _, name := range groups {
		if !slices.Contains(existing, name) {
			return &unknownGroupError{name: name}
		}
	}
	return nil
}

// verifyCopy compares the source and the target for each topic in the report.
func verifyCopy(cmd *cobra.Command, from, to *opener.Log, report mirror.Report) error {
	var names []string
	for _, p := range report.Partitions {
		names = append(names, p.Topic)
	}
	if names = slices.Compact(names); len(names) == 0 {
		return nil
	}
	return mirror.Verify(cmd.Context(), from.Client, to.Client, names...)
}

func printReport(w io.Writer, r mirror.Report, verified bool) {
	fmt.Fprintf(w, "TOPIC\tPARTITION\tRECORDS\tALREADY COPIED\n")
	for _, p := range r.Partitions {
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\n", p.Topic, p.Partition, p.Records, p.Before)
	}
	if len(r.Offsets) > 0 {
		fmt.Fprintf(w, "\nGROUP\tPARTITION\tCOMMITTED\tTRANSLATED\n")
		for _, o := range r.Offsets {
			fmt.Fprintf(w, "%s\t%s\t%d\t%d\n", o.Group, o.Partition, o.From, o.To)
		}
	}
	if len(r.Settings) > 0 {
		fmt.Fprintf(w, "\nTOPIC\tSETTING\tWAS\tNOW\n")
		for _, s := range r.Settings {
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", s.Topic, s.Name, cmp.Or(s.From, "-"), s.To)
		}
	}
	if verified {
		fmt.Fprintf(w, "\nverified: the same records up to the source's high watermark, with at least the source's retention\n")
	}
}
