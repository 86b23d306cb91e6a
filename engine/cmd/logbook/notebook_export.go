package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
)

func notebookExportCommand() *cobra.Command {
	var noCode bool
	cmd := &cobra.Command{
		Use:   "export NOTEBOOK.ipynb FILE.html|FILE.md",
		Short: "Write a notebook as one HTML file or as Markdown",
		Long: `Export writes a notebook with its saved outputs to FILE, which it replaces. It runs no cell.

An HTML file holds its pictures and styles, and works offline, so formulas stay as their TeX source.
Markdown has the pictures of outputs and attachments in the directory FILE_files, and links to others.

Export writes nothing, and fails, if the notebook has not been run or was saved with an error, or if
an HTML file would need a picture or a script from elsewhere.

` + installationHelp,
		Args: checkArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			notebook, file := args[0], args[1]
			if ending := strings.ToLower(filepath.Ext(file)); ending != ".html" && ending != ".md" {
				return usageError{fmt.Errorf("cannot export to %q; name a file that ends in .html or .md", file)}
			}
			if _, err := os.Stat(notebook); err != nil {
				return err
			}

			jupyter, err := findInstallation(cmd)
			if err != nil {
				return err
			}
			return jupyter.export(notebook, file, noCode)
		},
	}
	cmd.Flags().BoolVar(&noCode, "no-code", false, "leave out the code, and keep the text and the outputs")
	return withRules(cmd, rules{connects: toNothing, ignores: []flagRule{printsOnlyText}})
}
