package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"logbook/engine/internal/clients/query"
	"logbook/internal/notebook/grading"
)

func notebookGradeCommand(o *globalFlags) *cobra.Command {
	var asCSV, reasons bool
	cmd := &cobra.Command{
		Use:   "grade TEACHER.ipynb SUBMISSION ...",
		Short: "Grade students' notebooks with the teacher's checks",
		Long: `Grade runs each student's answers against the checks in the teacher's notebook, including the cells
tagged "hidden", and prints a table of marks. A submission is a notebook, or a student's directory
with one. A single directory may also hold the whole class. The teacher's notebook must be in a Go
module, and its solutions must pass. Jupyter is not needed, and no submission is changed.

Grade is no sandbox: it runs students' code with your rights, your files and your network. Use a
container or an account that has nothing to lose.

An answer is a stub, or whatever else a cell tagged "solution" replaces. The answers and their helpers
come from the student. The checks and all that they need come from the teacher, and a note names those
that the student has edited. Each check is a program of its own, so an answer that does not compile,
hangs or exits fails only the exercises that use it. A mark is "unclear", and gets no point, if the
rest of the student's notebook may decide whether the answer passes.

The exit code is 0 once everyone has a row, whatever the marks.`,
		Args: checkArgs(cobra.MinimumNArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if asCSV && o.json {
				return usageError{errors.New("--csv and --json are different formats; give one of them")}
			}

			progress := &gradeProgress{w: cmd.ErrOrStderr()}
			report, err := grading.Grade(cmd.Context(), args[0], args[1:], progress.show)
			progress.clear()
			if err != nil {
				return err
			}

			if asCSV {
				_, err := cmd.OutOrStdout().Write(gradesAsCSV(report, reasons))
				return err
			}
			return o.print(cmd.OutOrStdout(), report, func(w io.Writer) { printGrades(w, report, reasons) })
		},
		ValidArgsFunction: cobra.FixedCompletions([]string{"ipynb"}, cobra.ShellCompDirectiveFilterFileExt),
	}
	cmd.Flags().BoolVar(&asCSV, "csv", false, "print the table as CSV, for a spreadsheet")
	cmd.Flags().BoolVar(&reasons, "reasons", false, "also print why each exercise fails, as --json always does")
	return withRules(cmd, rules{connects: toNothing})
}

// gradeProgress draws a bar on a terminal, and otherwise prints a line for each tenth of the class.
type gradeProgress struct {
	w   io.Writer
	bar *progressbar.ProgressBar
}

func (p *gradeProgress) show(done, total int) {
	if done == 0 {
		fmt.Fprintln(p.w, "checking the teacher's solutions")
		p.bar = newProgressBar(p.w, int64(total), "grading")
		return
	}

	_ = p.bar.Set(done)
	if !isTerminal(p.w) && done*10/total > (done-1)*10/total {
		fmt.Fprintf(p.w, "graded %d of %d\n", done, total)
	}
}

func (p *gradeProgress) clear() {
	if p.bar != nil {
		_ = p.bar.Clear()
	}
}

func printGrades(w io.Writer, report grading.Report, reasons bool) {
	oneLine := strings.NewReplacer("\t", " ", "\n", " ").Replace
	fmt.Fprintf(w, "STUDENT\t%s\tSCORE\tNOTES\n", strings.Join(report.Exercises, "\t"))
	for _, r := range report.Students {
		fmt.Fprintf(w, "%s\t", oneLine(r.Student))
		for _, m := range r.Marks {
			fmt.Fprintf(w, "%s\t", m.Status)
		}
		fmt.Fprintf(w, "%d/%d\t%s\n", r.Score, len(r.Marks), oneLine(strings.Join(r.Notes, "; ")))
	}
	if !reasons {
		return
	}

	indent := strings.NewReplacer("\t", " ", "\n", "\n  ").Replace
	for _, r := range report.Students {
		for _, m := range r.Marks {
			if m.Reason != "" {
				fmt.Fprintf(w, "\n%s, %s: %s\n  %s\n", oneLine(r.Student), m.Exercise, m.Status, indent(m.Reason))
			}
		}
	}
}

// gradesAsCSV has the score in two columns, since a spreadsheet takes 2/3 for a date.
func gradesAsCSV(report grading.Report, reasons bool) []byte {
	header := slices.Concat([]string{"student"}, report.Exercises, []string{"score", "out of", "notes"})
	for _, name := range report.Exercises {
		if reasons {
			header = append(header, "reason for "+name)
		}
	}
	out := appendCSVCells([]byte("\uFEFF"), header) // without the mark, Excel garbles a name such as Zoë

	for _, r := range report.Students {
		var statuses, why []string
		for _, m := range r.Marks {
			statuses = append(statuses, string(m.Status))
			if reasons {
				why = append(why, m.Reason)
			}
		}
		totals := []string{strconv.Itoa(r.Score), strconv.Itoa(len(r.Marks)), strings.Join(r.Notes, "; ")}
		out = appendCSVCells(out, slices.Concat([]string{r.Student}, statuses, totals, why))
	}
	return out
}

// appendCSVCells appends a line in which no cell is a formula.
func appendCSVCells(out []byte, cells []string) []byte {
	var columns []query.Column
	for _, text := range cells {
		columns = append(columns, query.Column{Name: text})
	}
	return query.AppendCSVHeader(out, columns)
}
