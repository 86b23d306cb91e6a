package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"logbook/internal/notebook/handout"
)

func notebookStripCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use:   "strip IN OUT",
		Short: "Write a student's copy of notebooks, without solutions and outputs",
		Long: `Strip copies the notebook IN to the file or directory OUT, without outputs and without the cells
tagged "solution" or "hidden". It keeps the kernel, the cells' tags, whether they are locked, folded
or slides, and the attachments that they show. All other metadata goes. The text of the remaining
cells is unchanged.

If IN is a directory, strip copies the notebooks in and below it, except hidden ones and earlier
copies. Any other file could hold a solution, as the generated tests in NAME-test do, so it only
lists those; add the data and packages that students need yourself. It also lists what else OUT holds.

Strip writes nothing, and fails, if:

  - it finds no solution. In a directory, a notebook needs none if it has no stub, check or repeated
    declaration, and no word such as "answers" in its path. Otherwise, tag at least an empty cell.
  - the copy lacks a stub or a check, or has an exercise solved. To find out, it runs the checks as
    grade does, so a notebook that calls lab.Grade or lab.Exercise needs Go and its module.
  - a cell that it would copy has a tag such as "solutions" or "hiden", has a fold titled "Solution",
    or has or lies between the marks of nbgrader or otter-grader.
  - it would replace anything but an unedited copy of its own. Running a copy does not edit it.`,
		Args: checkArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			r, err := handout.Write(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			return o.print(cmd.OutOrStdout(), r, func(w io.Writer) { printHandout(w, r) })
		},
	}, rules{connects: toNothing})
}

func printHandout(w io.Writer, r handout.Result) {
	for _, c := range r.Copies {
		if c.Changed {
			fmt.Fprintf(w, "wrote %s; solution cells removed: %d", c.Path, c.Removed)
			if c.Hidden > 0 {
				fmt.Fprintf(w, "; hidden cells removed: %d", c.Hidden)
			}
			fmt.Fprintln(w)
		} else {
			fmt.Fprintf(w, "%s is up to date\n", c.Path)
		}
	}

	list := func(heading string, paths []string) {
		if len(paths) > 0 {
			fmt.Fprintf(w, "\n%s:\n  %s\n", heading, strings.Join(paths, "\n  "))
		}
	}
	list("not copied, since they may hold solutions; add what students need", r.LeftOut)
	list("already there, and not checked for solutions", r.Unchecked)
}
