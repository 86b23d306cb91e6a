package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/foreign"
	"logbook/engine/internal/schedule"
	"logbook/engine/mirror"
	"logbook/engine/opener"
	"logbook/internal/shell"
)

func importCommand(o *globalFlags) *cobra.Command {
	var opt mirror.Options
	var offsets string
	var verify bool
	cmd := &cobra.Command{
		Use: "import pystream|kafka-lite|kafka DIR TO", Short: "Import a data directory of Apache Kafka, PyStream or kafka-lite", Args: checkArgs(cobra.ExactArgs(3)),
		Long: `Import copies the records in another program's data directory to TO, which is an address, as for
logbook copy. The source is not modified. Keys, values, order, partitions and millisecond timestamps
are preserved, and so is the partitioner if the target supports it. Corruption, or a compressed or
renamed segment of kafka-lite, stops the import before anything is copied.

pystream: a directory of topics (topic.meta, partition-000000/log.bin), or a cluster directory, in
which the leaders listed in cluster.meta are read. Pass the separate directory of committed offsets
with --offsets; each consumer becomes a group.

kafka-lite: a directory of topics (events/0/00000000000000000000.log).

kafka: the data directory of an Apache Kafka broker, which may be running. If log.dirs has several
directories, list them all, separated by commas. Settings, committed offsets and the start offsets
of share groups are copied; aborted transactions are not. If this broker lacks a partition or is out
of sync, the rest is copied, and the exit code is 1; use logbook copy for a cluster.`,
		Example: `  logbook import pystream data my-data --offsets offsets
  logbook import kafka-lite data logbook://127.0.0.1:9400 --verify
  logbook import kafka /var/lib/kafka/data my-data
  logbook import kafka /disk1/kafka,/disk2/kafka my-data`,
		RunE: func(cmd *cobra.Command, a []string) error {
			kind := foreign.Kind(strings.ToLower(a[0]))
			if !slices.Contains([]foreign.Kind{foreign.PyStream, foreign.KafkaLite, foreign.Kafka}, kind) {
				return usageError{fmt.Errorf("unknown source format %q; use pystream, kafka-lite or kafka", a[0])}
			}
			if offsets != "" && kind != foreign.PyStream {
				return usageError{fmt.Errorf("--offsets applies only to the source format pystream, not to %s", kind)}
			}
			if beside := filepath.Join(filepath.Dir(filepath.Clean(a[1])), "offsets"); kind == foreign.PyStream && offsets == "" {
				if _, err := os.Stat(beside); err == nil {
					fmt.Fprintf(cmd.ErrOrStderr(), "committed offsets are not copied; to copy those in %s, add --offsets %s\n",
						beside, shell.Quote(beside))
				}
			}
			for _, dir := range foreign.Directories(kind, a[1]) {
				if err := checkTargetOutside(dir, a[2]); err != nil {
					return err
				}
			}
			from, err := schedule.Interruptibly(cmd.Context(), func() (*opener.Log, error) {
				return opener.OpenForeign(kind, a[1], foreign.Options{Offsets: offsets})
			})
			if err != nil {
				return err
			}
			defer from.Close()
			return copyLog(cmd, o, from, a[2], opt, verify)
		},
	}
	f := cmd.Flags()
	f.StringVar(&offsets, "offsets", "", "PyStream's directory of committed offsets")
	f.StringSliceVar(&opt.Topics, "topic", nil, "topic to import; may be repeated (default all)")
	addCopyFlags(f, &opt)
	f.BoolVar(&verify, "verify", false, "verify that the target has every committed record and at least the source's retention")
	return withRules(cmd, rules{
		connects:    toArguments,
		onInterrupt: copyAdvice,
		nonEmpty:    []string{"offsets", "skip-group", "topic"},
		conflicts:   []flagRule{credentialsInAddress},
	})
}
