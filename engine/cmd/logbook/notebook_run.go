package main

import (
	"errors"
	"path/filepath"

	"github.com/spf13/cobra"

	"logbook/internal/notebook/nbtest"
)

func notebookRunCommand() *cobra.Command {
	return withRules(&cobra.Command{
		Use:   "run NOTEBOOK.ipynb|DIR|DIR/...",
		Short: "Run notebooks in the kernel, and save their outputs",
		Long: `Run runs each notebook from the top in a new kernel. It saves the outputs that have changed, and
regenerates the notebook's test if it has one. A notebook with a failing cell stays as it was.

` + installationHelp,
		Args: checkArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return usageError{errors.New("the notebook's name is empty; check for an unset shell variable")}
			}
			if _, err := nbtest.Find(args[0]); err != nil { // before an installation, which takes minutes
				return err
			}

			path, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			jupyter, err := findInstallation(cmd)
			if err != nil {
				return err
			}
			return jupyter.rerun(path)
		},
		ValidArgsFunction: cobra.FixedCompletions([]string{"ipynb"}, cobra.ShellCompDirectiveFilterFileExt),
	}, rules{connects: toNothing, ignores: []flagRule{printsOnlyText}})
}
