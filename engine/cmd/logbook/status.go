package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/schedule"
	"logbook/engine/wire"
)

func statusCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "status TOPIC [PARTITION]", Short: "Show the role, log end offset and lag of each replica", Args: checkArgs(cobra.RangeArgs(1, 2)),
		RunE: func(cmd *cobra.Command, a []string) error {
			a = splitPartitionArg(a)
			only := -1
			if len(a) > 1 {
				var err error
				if only, err = parsePartition(a[1]); err != nil {
					return err
				}
			}
			return o.withClient(func(c *client.Client) error {
				from, to := only, only+1
				if only < 0 {
					t, err := c.Topic(cmd.Context(), a[0])
					if err != nil {
						return err
					}
					from, to = 0, len(t.Partitions)
				}
				all := make([]wire.StatusReply, to-from)
				failed := schedule.Each(len(all), maxConcurrentRequests, func(i int) (err error) {
					all[i], err = c.Status(cmd.Context(), a[0], from+i)
					return err
				})
				if failed != nil {
					return failed
				}
				for i, s := range all {
					if err := o.print(cmd.OutOrStdout(), s, func(w io.Writer) { printStatus(w, a[0], from+i, s) }); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}, rules{})
}

func printStatus(w io.Writer, topic string, p int, s wire.StatusReply) {
	fmt.Fprintf(w, "%s/%d: leader %s, epoch %d, high watermark %d\n", topic, p, formatLeader(s.Leader), s.LeaderEpoch, s.HighWatermark)
	fmt.Fprintln(w, "BROKER\tROLE\tIN SYNC\tLOG END\tLAG\tPROBLEM")
	for _, r := range s.Replicas {
		end, lag := "unknown", "unknown"
		if r.Known {
			end = fmt.Sprint(r.LogEndOffset)
		}
		if r.HasLag {
			lag = fmt.Sprint(r.Lag)
		}
		fmt.Fprintf(w, "%d\t%s\t%v\t%s\t%s\t%s\n", r.Broker, r.Role, r.InSync, end, lag, r.Problem)
	}
}
