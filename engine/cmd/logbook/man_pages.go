package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"logbook/engine/internal/release"
)

// manPagesCommand generates the man pages for release packages.
func manPagesCommand() *cobra.Command {
	return withRules(&cobra.Command{
		Use: "man-pages DIR", Short: "Write a man page for each command", Hidden: true, Args: checkArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, a []string) error {
			if err := os.MkdirAll(a[0], 0o755); err != nil {
				return err
			}
			root := cmd.Root()
			root.DisableAutoGenTag = true
			header := doc.GenManHeader{Section: "1", Source: "Logbook " + release.Current(), Manual: "Logbook"}
			if err := doc.GenManTree(root, &header, a[0]); err != nil {
				return fmt.Errorf("generate man pages: %w", err)
			}
			return nil
		},
	}, rules{})
}
