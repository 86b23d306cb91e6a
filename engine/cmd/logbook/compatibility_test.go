package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/devtools/apicompat"
)

func TestDocumentedCommandsAndFlags(t *testing.T) {
	var existing, documented []string
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		c.InitDefaultHelpFlag()
		c.InitDefaultVersionFlag()
		existing = append(existing, c.CommandPath())
		if !c.Hidden {
			documented = append(documented, c.CommandPath())
		}

		c.InheritedFlags().VisitAll(func(f *pflag.Flag) {
			existing = append(existing, flagSpellings(c, f)...)
		})
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			existing = append(existing, flagSpellings(c, f)...)
			if !c.Hidden && !f.Hidden && f.Name != "help" {
				documented = append(documented, flagSpellings(c, f)...)
			}
		})

		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(rootCommand())
	apicompat.Check(t, "commands.txt", existing, documented)
}

func flagSpellings(c *cobra.Command, f *pflag.Flag) []string {
	long := c.CommandPath() + " --" + f.Name
	if f.Shorthand == "" {
		return []string{long}
	}
	return []string{long, long + " -" + f.Shorthand}
}

// Scripts depend on the --json fields and the exit codes. No page lists the fields, and a run omits
// those that are empty, so -update does not add to json.txt.
func TestDocumentedJSONAndExitCodes(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	b.must("", "topic", "create", "flights")
	b.must("", "topic", "create", "flights-copy")
	b.must("DTW:delayed\n", "produce", "flights", "--key-separator", ":")
	b.must("", "consume", "flights", "--group", "dashboards", "--count", "1")
	var now []string
	for _, args := range []string{
		"topic list", "topic describe flights", "status flights 0", "cluster status", "consume flights", "group list", "group describe dashboards",
		"access list", "user list", "quota list", "bench --for 50ms --warm-up 0s", "group reset dashboards flights --to earliest",
	} {
		out, errOut, code := run(t, "", append(strings.Fields(args), "--json", "--broker", b.address)...)
		for attempt := 0; attempt < 10 && strings.HasPrefix(args, "bench") && !strings.Contains(out, "of_relay"); attempt++ {
			// Rerun the benchmark for longer. On a busy machine a short run may complete no batch, and its JSON then lacks the
			// throughput ratio.
			out, errOut, code = run(t, "", append(strings.Fields(args), "--for", "1s", "--json", "--broker", b.address)...)
		}
		require.Zero(t, code, "%s: %s", args, errOut)
		for line := range strings.Lines(out) {
			fields, err := apicompat.Fields([]byte(line), ".leads")
			require.NoError(t, err, "%s: %s", args, line)
			for _, f := range fields {
				now = append(now, strings.Fields(args)[0]+" "+strings.Fields(args)[1]+" "+f)
			}
		}
	}
	apicompat.Check(t, "json.txt", now, nil)

	now = nil
	for what, args := range map[string]string{
		"done": "topic list", "wrong usage": "topic list more", "no broker": "topic list --timeout 100ms --broker " + refusingAddress(t),
		"no such topic": "status nothing 0", "no such partition": "status flights 9", "no such group": "group describe nothing",
		"unknown command": "nothing", "unknown flag": "topic list --nothing", "topic exists": "topic create flights",
	} {
		_, _, code := run(t, "", append([]string{"--broker", b.address}, strings.Fields(args)...)...) // args may override --broker
		now = append(now, fmt.Sprintf("%s: %d", what, code))
	}
	apicompat.Check(t, "exit-codes.txt", now, now)
}
