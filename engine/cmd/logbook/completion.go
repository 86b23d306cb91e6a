package main

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/client"
)

// registerCompletions adds shell completion of topic and group names to the subcommands of cmd.
func registerCompletions(o *globalFlags, cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		registerCompletions(o, c)
		words := strings.Fields(c.Use)
		if len(words) < 2 || c.ValidArgsFunction != nil || words[0] == "create" {
			continue
		}
		switch {
		case strings.HasPrefix(words[1], "TOPIC"), words[1] == "NAME" && cmd.Name() == "topic":
			c.ValidArgsFunction = o.complete(func(ctx context.Context, c *client.Client) (names []string, err error) {
				m, err := c.Metadata(ctx)
				for _, t := range m.Topics {
					if !t.Internal {
						names = append(names, t.Name)
					}
				}
				return names, err
			})
		case words[1] == "NAME" && cmd.Name() == "group":
			c.ValidArgsFunction = o.complete(func(ctx context.Context, c *client.Client) ([]string, error) { return c.Groups(ctx) })
		}
	}
}

// complete returns a shell completion function for a command's first argument. It calls list to fetch the candidates,
// such as topic names, from the broker.
func (o *globalFlags) complete(list func(context.Context, *client.Client) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, a []string, typed string) ([]string, cobra.ShellCompDirective) {
		if len(a) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), o.timeoutOr(cmd, time.Second)) // keep the shell responsive
		defer cancel()
		var out []string
		err := o.withClient(func(c *client.Client) error {
			names, err := list(ctx, c)
			for _, n := range names {
				if strings.HasPrefix(n, typed) {
					out = append(out, n)
				}
			}
			return err
		})
		if err != nil {
			return nil, cobra.ShellCompDirectiveError
		}
		return out, cobra.ShellCompDirectiveNoFileComp
	}
}
