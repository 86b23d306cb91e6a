package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"logbook/engine/sim"
)

func (s *simCmd) playCommand() *cobra.Command {
	var page, shiviz string
	cmd := &cobra.Command{
		Use: "play [FILE]", Short: "Write an HTML animation of a simulation", Args: checkArgs(cobra.MaximumNArgs(1)),
		Long: `Play runs a saved schedule, or the seed selected by the flags, and writes an HTML animation. It
shows each broker's log, the high watermark, the leader epoch, the ISR, messages in flight, faults
and violations. The file is self-contained and works offline.`,
		Example: `  logbook sim play testdata/sim/first-alive-quorum-cut.json -o page.html
  logbook sim play --controller quorum --faults crash --first 7 -o page.html --shiviz run.log`,
		RunE: func(cmd *cobra.Command, a []string) error {
			for _, f := range simFlags {
				if len(a) > 0 && cmd.Flag(f).Changed {
					return usageError{fmt.Errorf("--%s cannot be combined with a schedule file", f)}
				}
			}
			if page == "" && shiviz == "" {
				return usageError{errors.New("no output file was given; pass -o page.html, --shiviz run.log, or both")}
			}
			schedule, err := s.loadSchedule(a)
			if err != nil {
				return err
			}
			film, r, err := sim.Record(schedule)
			if err := cmp.Or(err, cmd.Context().Err()); err != nil {
				return err
			}
			for file, content := range map[string]func() string{page: film.Page, shiviz: film.ShiViz} {
				if file == "" {
					continue
				}
				if err := os.WriteFile(file, []byte(content()), 0o644); err != nil {
					return err
				}
			}
			return s.o.print(cmd.OutOrStdout(), map[string]any{
				"page": page, "shiviz": shiviz, "messages": len(film.Messages), "violations": r.Violations,
			}, func(w io.Writer) {
				for _, file := range []string{page, shiviz} {
					if file != "" {
						fmt.Fprintln(w, file)
					}
				}
				for _, v := range r.Violations {
					fmt.Fprintln(w, "violated:", v)
				}
			})
		},
	}
	cmd.Flags().StringVarP(&page, "out", "o", "", "HTML file to write")
	cmd.Flags().StringVar(&shiviz, "shiviz", "", "write a log with vector clocks here, for ShiViz")
	return withRules(cmd, rules{
		connects:    toNothing,
		onInterrupt: noVerdict,
		nonEmpty:    []string{"out", "shiviz"},
		conflicts:   []flagRule{swarmConflict},
		ignores:     []flagRule{runsOneSeed},
	})
}

// loadSchedule reads a simulation's fault schedule from the file a[0]. Without arguments, it generates one from the
// flags.
func (s *simCmd) loadSchedule(a []string) (sim.Schedule, error) {
	if len(a) == 0 {
		c, err := s.config()
		return sim.Plan(c), err
	}
	data, err := os.ReadFile(a[0])
	if err != nil {
		return sim.Schedule{}, err
	}
	text, err := decodeText(data)
	if err != nil {
		return sim.Schedule{}, fmt.Errorf("reading fault schedule file %s: %w", a[0], err)
	}
	out, err := sim.DecodeSchedule([]byte(text))
	if err != nil {
		return out, fmt.Errorf("loading fault schedule file %s: %w", a[0], err)
	}
	return out, nil
}
