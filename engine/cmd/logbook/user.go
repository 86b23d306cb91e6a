package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/metadata"
	"logbook/engine/wire"
)

func userCommand(o *globalFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use: "user", Short: "List users, set their passwords and delete them",
		Long: `Brokers store SCRAM-SHA-256 and SCRAM-SHA-512 credentials, never the password itself. If
LOGBOOK_AUTHENTICATE=true or LOGBOOK_TOKEN is set, clients must authenticate as a user or with the
token. Every user has full access unless LOGBOOK_SUPER_USERS is set; see logbook access.`,
	}
	list := withRules(&cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the users", Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.withClient(func(c *client.Client) error {
				users, err := c.Users(cmd.Context())
				if err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), users, func(w io.Writer) {
					fmt.Fprintln(w, "USER\tMECHANISMS")
					for _, u := range users {
						fmt.Fprintf(w, "%s\t%s\n", u.Name, strings.Join(u.Mechanisms, ", "))
					}
				})
			})
		},
	}, rules{})
	var mechanisms []string
	set := withRules(&cobra.Command{
		Use: "set NAME", Short: "Create a user or change a password", Args: checkArgs(cobra.ExactArgs(1)),
		Long: `Set creates a user or changes a password, which it reads from standard input. A change ends the
user's connections.`,
		SuggestFor: []string{"add", "create", "password", "passwd"},
		Example:    "  logbook user set alice < password-file",
		RunE: func(cmd *cobra.Command, a []string) error {
			q := wire.SetPassword{Name: normalizeUser(a[0])}
			for _, m := range mechanisms {
				q.Mechanisms = append(q.Mechanisms, strings.ToUpper(m))
			}
			if q.Name == "*" {
				return usageError{errors.New("the user name * is reserved for ACL wildcards")}
			}
			var err error
			if q.Password, err = readPassword(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr()); err != nil {
				return unfinishedError{err, "no password was set"}
			}
			return o.withClient(func(c *client.Client) error {
				// Ask first, because the caller may be about to replace its own password.
				note, err := oldPasswordNote(cmd.Context(), c, q)
				if err != nil {
					return err
				}

				if err := c.SetPassword(cmd.Context(), q); err != nil {
					return err
				}
				if note != "" {
					fmt.Fprintln(cmd.ErrOrStderr(), "note:", note)
				}
				return o.print(cmd.OutOrStdout(), map[string]any{"user": q.Name}, func(w io.Writer) { fmt.Fprintf(w, "password set for %s\n", q.Name) })
			})
		},
	}, rules{
		onInterrupt: requestAdvice,
		unknownFlags: map[string]string{
			// Other commands suggest --token, but here the user means the new password.
			"password": "the new password is read from standard input; usage: $USAGE < FILE",
		},
	})
	set.Flags().StringSliceVar(&mechanisms, "mechanism", nil, "SCRAM-SHA-256, SCRAM-SHA-512 (default both)")
	remove := withRules(&cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Args: checkArgs(cobra.ExactArgs(1)),
		Short: "Delete a user and end its connections; its ACLs remain",
		RunE: func(cmd *cobra.Command, a []string) error {
			return o.withClient(func(c *client.Client) error {
				name := normalizeUser(a[0])
				if users, err := c.Users(cmd.Context()); err == nil && slices.ContainsFunc(users, func(u wire.User) bool { return u.Name == a[0] }) {
					name = a[0] // prefer an exact match over the normalized name
				}
				if err := c.DeleteUser(cmd.Context(), name); err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), map[string]any{"user": name}, func(w io.Writer) { fmt.Fprintf(w, "deleted %s\n", name) })
			})
		},
	}, rules{deletes: true, onInterrupt: requestAdvice})
	cmd.AddCommand(list, set, remove)
	return withRules(asParent(cmd), rules{})
}

// oldPasswordNote returns a note if q leaves the user's old password in place for some mechanism,
// and "" if it does not.
func oldPasswordNote(ctx context.Context, c *client.Client, q wire.SetPassword) (string, error) {
	var others []string
	for _, m := range metadata.Mechanisms {
		if len(q.Mechanisms) > 0 && !slices.Contains(q.Mechanisms, string(m)) {
			others = append(others, string(m))
		}
	}
	if len(others) == 0 {
		return "", nil
	}

	const advice = "to replace it, run the command again without --mechanism"
	users, err := c.Users(ctx)
	if hasCode(err, wire.Unauthorized) { // ACLs can allow a change and deny the list
		return fmt.Sprintf("cannot list the users to see whether %q keeps an old password for %s; %s",
			q.Name, strings.Join(others, ", "), advice), nil
	}
	if err != nil {
		return "", err
	}

	var kept []string
	for _, u := range users {
		for _, m := range u.Mechanisms {
			if u.Name == q.Name && slices.Contains(others, m) {
				kept = append(kept, m)
			}
		}
	}
	if len(kept) == 0 {
		return "", nil
	}
	return fmt.Sprintf("user %q keeps its old password for %s, which PLAIN also accepts; %s",
		q.Name, strings.Join(kept, ", "), advice), nil
}
