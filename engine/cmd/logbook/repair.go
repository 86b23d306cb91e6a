package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/commitlog"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/storage/disk"
	"logbook/engine/internal/storage/logdirs"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/record"
)

func repairCommand(o *globalFlags) *cobra.Command {
	var apply, all bool
	var format int
	cmd := &cobra.Command{
		Use: "repair DIR", Short: "Find and repair corruption in logs on disk", Args: checkArgs(cobra.ExactArgs(1)), SuggestFor: []string{"verify", "fsck", "fix"},
		Long: `Repair scans the logs under DIR (a partition, broker or data directory), including the records that
a crash left only in the broker's journal. It reports corrupt or missing data with the planned fix,
even while the broker runs. To carry out the fix, stop the broker and add --apply.

Every intact record keeps its offset. Corrupt records are lost, leaving a gap that consumers skip.
The original of each modified file is kept with the suffix .damaged.

With the quorum controller, a broker copies a corrupt replica from the leader once it finds the
corruption, which can take a day. If other replicas are in sync, apply the repair and start the
broker: it then copies the replica at once. In any other case, follow "Corrupt log" in
docs/runbooks.md.

Repair follows symbolic links as the broker does. It cannot see a log whose directory is gone: for
that, run logbook cluster status, and see "Missing log on a single broker" in docs/runbooks.md.

The exit code is 1 if corruption remains.`,
		Example: `  logbook repair data/broker-1
  logbook repair data/broker-1/topics/flights/partition-000000 --apply`,
		RunE: func(cmd *cobra.Command, a []string) error {
			var f record.Format
			if format >= 0 {
				var err error
				if f, err = record.ByVersion(record.Version(format)); err != nil || format > 255 {
					return usageError{fmt.Errorf("unknown record format %d; --format must be 0, 1 or 2", format)}
				}
			}
			dir, err := expandHome(a[0])
			if err != nil {
				return usageError{err}
			}
			dirs, err := logdirs.Find(dir)
			if err != nil {
				return err
			}
			return repairLogs(cmd, o, dirs, f, apply, all)
		},
	}
	cmd.Flags().BoolVar(&apply, "apply", false, "perform the repair (default: only report)")
	cmd.Flags().BoolVar(&all, "all", false, "also list healthy logs")
	cmd.Flags().IntVar(&format, "format", -1, "record format to assume if log.meta is missing: 0, 1 or 2")
	return withRules(cmd, rules{connects: toNothing, deletingFlags: []string{"apply"}})
}

// repairLogs plans the repair of each log, applies it if asked to, and prints the outcome. It fails if a problem remains.
func repairLogs(cmd *cobra.Command, o *globalFlags, dirs []string, format record.Format, apply, all bool) error {
	out := cmd.OutOrStdout()
	var refused, corrupt, repaired int
	var problems []string
	for r, err := range commitlog.PlanRepairs(nil, dirs, format) {
		if err := cmd.Context().Err(); err != nil {
			return unfinishedError{err, "some logs were not checked; run the same command again"}
		}
		if err != nil {
			refused++
			if err := o.print(out, repairJSON{Dir: r.Dir, Error: err.Error()}, func(w io.Writer) { fmt.Fprintf(w, "%s: %v\n", r.Dir, err) }); err != nil {
				return err
			}
			continue
		}
		applied := apply && len(r.Found) > 0
		metadataLoss := checkMetadataLoss(r)
		switch {
		case metadataLoss != nil && apply:
			return metadataLoss
		case metadataLoss != nil:
			problems = append(problems, metadataLoss.Error())
		case applied:
			if err := r.Apply(); err != nil {
				return err
			}
			repaired++
		case len(r.Found) > 0:
			corrupt++
		case !all:
			continue
		}
		if err := o.print(out, newRepairJSON(r, applied), func(w io.Writer) { describeRepair(w, r, applied) }); err != nil {
			return err
		}
	}
	logs := quantity.Count(int64(len(dirs)), "log")
	if refused > 0 {
		problems = append(problems, fmt.Sprintf("cannot repair %d of %s, for the reasons above", refused, logs))
	}
	if corrupt > 0 {
		problems = append(problems, fmt.Sprintf("found corruption in %d of %s; run again with --apply to repair it", corrupt, logs))
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "; "))
	}
	if !o.json && repaired == 0 {
		fmt.Fprintf(out, "%s checked, no corruption found\n", logs)
	}
	return nil
}

// checkMetadataLoss refuses a repair that would drop records from the cluster metadata log, because
// the remaining records could name the wrong partition leaders.
func checkMetadataLoss(r *commitlog.Repair) error {
	if len(r.Lost) > 0 && filepath.Base(r.Dir) == metadata.LogName {
		return fmt.Errorf("%s: metadata records %d to %d are corrupt and cannot be skipped; %s",
			r.Dir, r.Lost[0].From, r.Lost[0].To-1, disk.MetadataLossAdvice)
	}
	return nil
}

func describeRepair(w io.Writer, r *commitlog.Repair, applied bool) {
	fmt.Fprintf(w, "%s: format %d, offsets %d to %d\n", r.Dir, r.Format.Version(), r.Start, r.End-1)
	if len(r.Found) == 0 {
		fmt.Fprintln(w, "  healthy")
	}
	for _, f := range r.Found {
		fmt.Fprintf(w, "  found: %s\n", f)
	}
	verb := "would"
	if applied {
		verb = "did"
	}
	for _, d := range r.Do {
		fmt.Fprintf(w, "  %s: %s\n", verb, d)
	}
	for _, l := range r.Lost {
		if l.From < l.To {
			fmt.Fprintf(w, "  lost: offsets %d to %d\n", l.From, l.To-1)
		}
	}
	if note := replicaNote(r); note != "" {
		fmt.Fprintf(w, "  note: %s\n", note)
	}
}

// replicaNote says how the lost records of a broker's partition come back. It returns "" for any other plan.
func replicaNote(r *commitlog.Repair) string {
	dir, err := filepath.Abs(r.Dir)
	if err != nil || len(r.Lost) == 0 || filepath.Base(filepath.Dir(filepath.Dir(dir))) != node.TopicsDir {
		return ""
	}
	return "with the quorum controller and another replica in sync, this one copies the lost " +
		`records from the leader; otherwise follow "Corrupt log" in docs/runbooks.md`
}

// repairJSON is one log in the output of repair --json.
type repairJSON struct {
	Dir     string                  `json:"dir"`
	Start   int64                   `json:"log_start"`
	End     int64                   `json:"log_end"`
	Found   []string                `json:"found"`
	Do      []string                `json:"do"`
	Lost    []commitlog.OffsetRange `json:"lost"`
	Applied bool                    `json:"applied"`
	Note    string                  `json:"note,omitempty"`
	Error   string                  `json:"error,omitempty"`
}

func newRepairJSON(r *commitlog.Repair, applied bool) repairJSON {
	return repairJSON{Dir: r.Dir, Start: r.Start, End: r.End, Found: r.Found, Do: r.Do, Lost: r.Lost, Applied: applied, Note: replicaNote(r)}
}
