package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"logbook/internal/notebook/nbtest"
)

var printsOnlyText = flagRule{others: []string{"json"}, why: "this command prints only text"}

func notebookCommand(o *globalFlags) *cobra.Command {
	var check, solved bool
	test := withRules(&cobra.Command{
		Use: "test NOTEBOOK.ipynb|DIR|DIR/... ...", Short: "Turn GoNB notebooks into Go tests", Args: checkArgs(cobra.MinimumNArgs(1)),
		Long: `Test writes a Go test for each notebook, in the directory NAME-test beside it. Run it with go test
./..., which needs no Jupyter. Each cell runs as in "Run all", and must print what the saved notebook
shows; assertions decide a %test cell. A directory stands for the GoNB notebooks in it, and ./...
also for those below, except in testdata, vendor, and directories that start with . or _. Like go
test, it leaves out nested modules, but --check covers them. These lines in a cell change its test:

  // test: ignore pattern REGEXP   do not compare the parts of lines that match
  // test: tolerance 10% 2 500ms   accept numbers that are within one of these limits
  // test: ignore order            accept the lines in any order
  // test: ignore rich output      accept pictures and HTML that have no text to compare
  // test: output varies           compare no output
  // test: skip                    do not run the cell
  // test: copy PATH               give the cells a copy of a file or directory, however large
  // test: in place                copy nothing: the whole notebook uses the original files

The cells run in a copy of the module, and of the other files that they name. Past 10 GiB, the test
does not start without one of the last two lines.

With --solved, the test needs no saved outputs. It passes only if every cell runs, the notebook has
exercises, and the last verdict of each is PASSED. Checks with the same code are one exercise. The
test stays of that kind until you give --solved=false.

The notebook must be in a Go module. Cells that cannot run in a test, such as widgets, are listed and
skipped. Only files that this command wrote are replaced.`,
		RunE: func(cmd *cobra.Command, paths []string) error {
			kind := nbtest.Existing
			if solved {
				kind = nbtest.Solved
			} else if cmd.Flags().Changed("solved") {
				kind = nbtest.Outputs
			}

			var problems []error
			for _, path := range paths {
				problems = append(problems, testNotebooks(cmd, o, path, kind, check))
			}
			noteOrphanedTests(cmd.ErrOrStderr(), paths)
			return errors.Join(problems...)
		},
		ValidArgsFunction: cobra.FixedCompletions([]string{"ipynb"}, cobra.ShellCompDirectiveFilterFileExt),
	}, rules{connects: toNothing})
	test.Flags().BoolVar(&check, "check", false, "write nothing, and fail if a test is missing or does not match its notebook")
	test.Flags().BoolVar(&solved, "solved", false, "test that every exercise passes, instead of comparing outputs")
	cmd := asParent(&cobra.Command{Use: "notebook", Short: "Work with Jupyter notebooks in Go"})
	cmd.AddCommand(notebookRunCommand(), notebookExportCommand())
	cmd.AddCommand(test, notebookStripCommand(o), notebookGradeCommand(o))
	return withRules(cmd, rules{connects: toNothing})
}

// noteOrphanedTests names the tests whose notebooks are gone. They are not errors, since a test may
// be kept without its notebook.
func noteOrphanedTests(w io.Writer, patterns []string) {
	const note = "note: %s: the notebook is gone, but its test is still in %s; " +
		"if you renamed or removed the notebook, remove that test\n"

	noted := map[string]bool{}
	for _, pattern := range patterns {
		orphans, _ := nbtest.FindOrphans(pattern) // testNotebooks reports a bad pattern
		for _, r := range orphans {
			if !noted[r.Directory] {
				fmt.Fprintf(w, note, r.Notebook, r.Directory)
			}
			noted[r.Directory] = true
		}
	}
}

// testNotebooks handles one argument. A directory may also hold notebooks that cannot have a test.
func testNotebooks(cmd *cobra.Command, o *globalFlags, pattern string, kind nbtest.Kind, check bool) error {
	paths, err := nbtest.Find(pattern)
	if err != nil {
		return err
	}

	var results []error
	for _, path := range paths {
		err := testNotebook(cmd, o, path, kind, check)
		if path != pattern && errors.Is(err, nbtest.ErrNoCode) {
			fmt.Fprintf(cmd.ErrOrStderr(), "skipped: %v\n", err)
			continue
		}
		results = append(results, err)
	}

	leftOut, err := nbtest.FindLeftOut(pattern)
	if err != nil {
		results = append(results, err)
	}
	for _, l := range leftOut {
		note := l.Advice()
		switch {
		case l.Module == "":
		case check:
			results = append(results, testNotebook(cmd, o, l.Path, kind, check))
		default:
			note = "its test is written only if you name the notebook; " + note
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %s: %s\n", l.Path, note)
	}

	if len(results) == 0 {
		return fmt.Errorf("%s has no GoNB notebook with code; name a notebook, its directory, or DIR/... for all below DIR", pattern)
	}
	return errors.Join(results...)
}

func testNotebook(cmd *cobra.Command, o *globalFlags, path string, kind nbtest.Kind, check bool) (err error) {
	var r nbtest.Result
	if check {
		r, err = nbtest.CheckKind(path, kind)
	} else {
		r, err = nbtest.WriteKind(cmd.Context(), path, kind)
	}
	if err != nil {
		return err
	}
	for _, note := range r.Notes {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %s: %s\n", path, note)
	}
	return o.print(cmd.OutOrStdout(), r, func(w io.Writer) {
		dir := r.Directory + string(filepath.Separator)
		if r.Changed {
			fmt.Fprintf(w, "wrote %s; run it from the notebook's directory with: go test ./%s\n", dir, filepath.Base(r.Directory))
		} else {
			fmt.Fprintf(w, "%s is up to date\n", dir)
		}
	})
}
