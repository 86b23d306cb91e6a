package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/controller"
)

func clusterCommand(o *globalFlags) *cobra.Command {
	var dir, ctl, acks string
	var n, controllers, first, kafka, web int
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Run a local development cluster, or administer a cluster",
		Long: `Cluster runs three local brokers as separate processes until it is interrupted. Kill one to watch
the failover, and press Enter to restart all stopped brokers. The subcommands administer a running
cluster.`,
		Example: `  logbook cluster
  logbook cluster --data ./cluster-data --controller manual
  logbook cluster status`,
		Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if n < 1 || n > 9 {
				return usageError{fmt.Errorf("--brokers is %d; it must be from 1 to 9", n)}
			}
			if controllers < 0 || controllers > 9 {
				return usageError{fmt.Errorf("--controllers is %d; it must be from 0 to 9", controllers)}
			}
			if _, err := controller.KindByName(strings.ToLower(ctl), n); err != nil {
				return usageError{err}
			}
			var err error
			if acks, err = parseAcks(acks); err != nil {
				return err
			}
			if dir, err = expandHome(dir); err != nil {
				return usageError{err}
			}
			if dir != "" { // create the directory here, so that a bad path gives one error instead of one per broker
				if err := os.MkdirAll(dir, 0o700); err != nil {
					return err
				}
			} else {
				tmp, err := os.MkdirTemp("", "logbook-cluster-")
				if err != nil {
					return err
				}
				defer os.RemoveAll(tmp)
				dir = tmp
			}
			if first == 0 && !cmd.Flags().Changed("kafka-first-port") {
				kafka = 0 // with --first-port 0, the Kafka listeners also use any free port
			}
			if controllers > 0 && ctl == "" {
				ctl = "quorum" // dedicated controllers need the Raft quorum, even if there is only one broker
			}
			t := &localCluster{
				dir: dir, token: o.token, controller: ctl, acks: acks, brokers: n, controllers: controllers, out: cmd.OutOrStdout(), running: map[int]*exec.Cmd{},
			}
			if !cmd.Flags().Changed("http-first-port") && first > 0 {
				web = first + 1000
			}
			defer t.reserved.Release()
			if err := t.assignPorts(n+controllers, first, web, kafka); err != nil {
				return err
			}
			return t.run(cmd.Context(), cmd.InOrStdin())
		},
	}
	cmd.AddCommand(clusterStatusCommand(o), addCommand(o), drainCommand(o), removeCommand(o), voteCommand(o))
	f := cmd.Flags()
	f.StringVar(&dir, "data", "", "data directory (default: a temporary one, deleted on exit)")
	f.StringVar(&ctl, "controller", "", controller.KindNames()+" (default: quorum, or manual for one broker)")
	f.StringVar(&acks, "acks", "quorum", "default "+acksHelp)
	f.IntVar(&n, "brokers", 3, "number of brokers")
	f.IntVar(&controllers, "controllers", 0, "number of dedicated controllers; with 0, every broker is also a controller")
	f.IntVar(&kafka, "kafka-first-port", 9092, "Kafka port of the first broker; 0 picks free ports")
	f.IntVar(&first, "first-port", 9400, "native protocol port of the first broker; 0 picks free ports")
	f.IntVar(&web, "http-first-port", 0, "HTTP port of the first broker; 0 picks free ports (default: --first-port plus 1000)")
	return withRules(cmd, rules{untilStopped: true, conflicts: []flagRule{startsOwnBrokers}})
}
