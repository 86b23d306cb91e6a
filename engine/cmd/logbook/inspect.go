package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/commitlog"
	"logbook/engine/internal/quantity"
	"logbook/engine/internal/schedule"
)

func inspectCommand(o *globalFlags) *cobra.Command {
	var frames bool
	var fromOffset int64
	var limit int
	cmd := &cobra.Command{
		Use: "inspect DIR", Short: "Show the segments and batches of a partition on disk", Args: checkArgs(cobra.ExactArgs(1)),
		Long: `Inspect reads a partition's files without locking or modifying them, so the log may be open or
corrupt. DIR is a partition-NNNNNN directory, or an Apache Kafka partition directory such as
flights-0.`,
		RunE: func(cmd *cobra.Command, a []string) error {
			dir, err := expandHome(a[0])
			if err != nil {
				return usageError{err}
			}
			if info, err := os.Stat(dir); err == nil && info.Mode().IsRegular() && strings.HasSuffix(dir, ".log") {
				dir = filepath.Dir(dir) // the argument is a segment file
			}
			in, err := schedule.Interruptibly(cmd.Context(), func() (*commitlog.Inspection, error) {
				return commitlog.Inspect(nil, dir)
			})
			if below := suggestLogDirs(dir); err != nil && len(below) > 0 {
				return &hintedError{err, exitFailed, "try one of these partition directories: " + strings.Join(below, ", ")}
			}
			if err != nil {
				return err
			}
			cut, err := commitlog.Asides(nil, dir, in.Format)
			if err != nil {
				return err
			}
			cut = slices.DeleteFunc(cut, func(a commitlog.Backup) bool { return len(a.Frames) == 0 })
			if limit < 1 {
				return usageError{fmt.Errorf("--count is %d; it must be at least 1", limit)}
			}
			if fromOffset > 0 && fromOffset >= in.End {
				return fmt.Errorf("--from %d is out of range: the log ends before offset %d", fromOffset, in.End)
			}
			if frames {
				return inspectFrames(cmd.Context(), o, cmd.OutOrStdout(), in, fromOffset, limit)
			}
			return o.print(cmd.OutOrStdout(), describeLog(in), func(w io.Writer) {
				fmt.Fprintf(w, "format %d, offsets %d to %d, closed cleanly: %v, durable to byte %d of %s\n",
					in.Format.Version(), in.Start, in.End-1, in.Clean, in.MarkAt, commitlog.SegmentName(in.MarkOf))
				fmt.Fprintln(w, "SEGMENT\tOFFSETS\tBATCHES\tRECORDS\tBYTES\tSTATE")
				for _, s := range in.Segments {
					fmt.Fprintf(w, "%s\t%d to %d\t%d\t%d\t%d\t%s\n", filepath.Base(s.File), s.Base, s.Next-1, s.Frames, s.Records, s.Used, segmentState(s))
				}
				for _, a := range cut {
					fmt.Fprintf(w, "%s holds data truncated after a crash or after diverging from the leader: %s starting at offset %d\n",
						filepath.Base(a.File), quantity.Count(int64(a.Records), "record"), a.Frames[0].BaseOffset)
				}
				for _, c := range in.TornCopies {
					fmt.Fprintf(w, "%s holds an incomplete write at offset %d, truncated after a crash\n",
						c.Name, c.Offset)
				}
			})
		},
	}
	cmd.Flags().BoolVar(&frames, "frames", false, "show every field of every frame (record batch)")
	cmd.Flags().Int64Var(&fromOffset, "from", 0, "with --frames: first offset to show")
	cmd.Flags().IntVarP(&limit, "count", "c", 10, "with --frames: maximum number of frames, and of records per frame")
	return withRules(cmd, rules{
		connects: toNothing,
		requires: []flagRule{
			{flag: "from", others: []string{"frames"}},
			{flag: "count", others: []string{"frames"}},
		},
	})
}

// suggestLogDirs returns up to five partition directories under dir.
func suggestLogDirs(dir string) (logs []string) {
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || len(logs) == 5 {
			return fs.SkipAll // stop searching; the suggestions need not be complete
		}
		if d.Name() == "log.meta" && path != filepath.Join(dir, d.Name()) {
			logs = append(logs, filepath.Dir(path))
		}
		return nil
	})
	return logs
}

func segmentState(s commitlog.SegmentInfo) string {
	switch {
	case s.Damage != nil:
		return "damaged: " + s.Damage.Error()
	case s.Closed:
		return "closed"
	}
	return "active"
}

// segmentJSON is a segment in the output of inspect --json.
type segmentJSON struct {
	File    string `json:"file"`
	Base    int64  `json:"base_offset"`
	Next    int64  `json:"next_offset"`
	Frames  int    `json:"frames"`
	Records int    `json:"records"`
	Bytes   int64  `json:"bytes"`
	State   string `json:"state"`
}

func describeLog(in *commitlog.Inspection) any {
	var segments []segmentJSON
	for _, s := range in.Segments {
		segments = append(segments, segmentJSON{s.File, s.Base, s.Next, s.Frames, s.Records, s.Used, segmentState(s)})
	}
	torn := []string{}
	for _, c := range in.TornCopies {
		torn = append(torn, filepath.Join(in.Dir, c.Name))
	}
	return map[string]any{
		"dir": in.Dir, "format": in.Format.Version(), "log_start": in.Start, "log_end": in.End,
		"clean": in.Clean, "segments": segments, "torn_copies": torn,
	}
}

func inspectFrames(
	ctx context.Context, o *globalFlags, w io.Writer, in *commitlog.Inspection, from int64, limit int,
) error {
	shown := 0
	for _, s := range in.Segments {
		err := commitlog.InspectFrames(nil, s, in.Format, func(x commitlog.FrameAt) bool {
			if ctx.Err() != nil {
				return false
			}

			at, f := x.Position, x.Frame
			if f.LastOffset < from {
				return true
			}
			shown++
			if shown > limit {
				return false
			}
			fields := in.Format.Annotate(f.Bytes)
			if o.json {
				_ = json.NewEncoder(w).Encode(map[string]any{"file": s.File, "position": at, "base_offset": f.BaseOffset, "last_offset": f.LastOffset, "fields": fields})
				return true
			}
			fmt.Fprintf(w, "%s at byte %d: offsets %d to %d, %s\n", filepath.Base(s.File), at, f.BaseOffset, f.LastOffset, quantity.Count(int64(f.Count), "record"))
			for _, x := range fields {
				var i int
				if n, _ := fmt.Sscanf(x.Name, "record %d ", &i); n == 1 && i >= limit {
					fmt.Fprintf(w, "  … and %s\n", quantity.Count(int64(f.Count-limit), "further record"))
					break
				}
				fmt.Fprintf(w, "  %6d  %-18s %s %s\n", at+int64(x.Start), x.Name, x.Value, x.Note)
			}
			return true
		})
		if errors.Is(err, fs.ErrNotExist) {
			continue // the segment has left the log since it was listed
		}
		// Inspect found these frames valid, so new corruption means that the log was truncated.
		if _, corrupt := errors.AsType[*commitlog.CorruptionError](err); corrupt && !errors.Is(err, s.Damage) {
			return fmt.Errorf("%s changed while it was being read; run the command again", s.File)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}
