package main

import (
	"fmt"
	"io"
	"runtime"

	"github.com/spf13/cobra"

	"logbook/engine/internal/release"
)

func versionCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "version", Short: "Print the version", Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			output := map[string]string{
				"version":  release.Current(),
				"build":    release.String(),
				"go":       runtime.Version(),
				"platform": runtime.GOOS + "/" + runtime.GOARCH,
			}
			return o.print(cmd.OutOrStdout(), output, func(w io.Writer) { fmt.Fprintln(w, "logbook", release.String()) })
		},
	}, rules{connects: toNothing})
}
