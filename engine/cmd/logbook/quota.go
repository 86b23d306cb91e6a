package main

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/broker/access"
	"logbook/engine/wire"
)

func quotaCommand(o *globalFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use: "quota", Short: "Manage byte-rate quotas for Kafka clients",
		Long: `A quota applies to a user, a client ID or both, and is enforced per broker. A client that exceeds
its quota is throttled. If several quotas match, the most specific one applies.`,
	}
	list := withRules(&cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the quotas", Args: checkArgs(cobra.NoArgs),
		SuggestFor: []string{"get", "show", "describe"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.withClient(func(c *client.Client) error {
				quotas, err := c.Quotas(cmd.Context())
				if err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), quotas, func(w io.Writer) {
					fmt.Fprintln(w, "USER\tCLIENT\tPRODUCE B/S\tCONSUME B/S")
					for _, q := range quotas {
						fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", quotaPart(q.User), quotaPart(q.Client), formatQuota(q.Produce), formatQuota(q.Consume))
					}
				})
			})
		},
	}, rules{})
	var who, program string
	var q wire.Quota
	set := withRules(&cobra.Command{
		Use: "set", Short: "Set or replace the quota for a user or client ID", Args: checkArgs(cobra.NoArgs),
		SuggestFor: []string{"delete", "remove", "unset"},
		Example: `  logbook quota set --user alice --produce 1048576 --consume 10485760
  logbook quota set --client importer --produce 1048576
  logbook quota set --user '' --consume 10485760      # default for every user
  logbook quota set --user alice                      # remove the quota`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			who = normalizeUser(who)
			if cmd.Flags().Changed("user") {
				q.User = &who
			}
			if cmd.Flags().Changed("client") {
				q.Client = &program
			}
			return o.withClient(func(c *client.Client) error {
				known := listUserNames(cmd.Context(), c)
				if err := checkSingleUser(who, known); err != nil {
					return err
				}
				if err := c.SetQuota(cmd.Context(), q); err != nil {
					return err
				}

				switch {
				case q.Produce != 0 || q.Consume != 0:
					warnUnknownUser(cmd, c, who, "the quota")
				case len(known) > 0 && !slices.Contains(append(known, "", access.Anonymous), who):
					// This is a removal, so suggest no other user.
					fmt.Fprintf(cmd.ErrOrStderr(), "note: user %q does not exist\n", who)
				}
				return o.print(cmd.OutOrStdout(), q, func(w io.Writer) {
					fmt.Fprintf(w, "user %s, client %s: produce %s, consume %s (bytes per second)\n",
						quotaPart(q.User), quotaPart(q.Client), formatQuota(q.Produce), formatQuota(q.Consume))
				})
			})
		},
	}, rules{
		deletes:     true, // it removes the limits that it is not given
		onInterrupt: requestAdvice,
	})
	f := set.Flags()
	f.StringVar(&who, "user", "", "user name; '' sets the default for all users")
	f.StringVar(&program, "client", "", "client ID; '' sets the default for all clients")
	f.Var((*byteSize)(&q.Produce), "produce", "produce limit in bytes per second, such as 1MiB; 0 means no limit")
	f.Var((*byteSize)(&q.Consume), "consume", "fetch limit in bytes per second, such as 10MiB; 0 means no limit")
	cmd.AddCommand(list, set)
	return withRules(asParent(cmd), rules{})
}

func quotaPart(name *string) string {
	switch {
	case name == nil:
		return "any"
	case *name == "":
		return "each"
	}
	return *name
}

func formatQuota(n int64) string {
	if n == 0 {
		return "no limit"
	}
	return fmt.Sprint(n)
}
