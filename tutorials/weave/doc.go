// Weave generates a notebook and a Go test from each lesson's source, tutorials/NN-name/README.md.
//
//	go run ./tutorials/weave                 generate the notebooks and tests
//	go run ./tutorials/weave -run            also execute the notebooks and store their outputs
//	go run ./tutorials/weave -run -accept    also update the expected outputs in the sources
//	go run ./tutorials/weave -check          fail if a generated file is stale
//	go run ./tutorials/weave -check -run     also fail if a cell fails or its output differs
//	go run ./tutorials/weave -test           execute the sources that have not passed with the same inputs
//	go run ./tutorials/weave -paste          paste each solution in the kernel, and run the cells below
//	go run ./tutorials/weave -from-notebook  update the sources from edited notebooks
//	go run ./tutorials/weave -terms          link the first use of each glossary term
//	go run ./tutorials/weave -prose          list each lesson's size and estimated time
//	go run ./tutorials/weave -try FILE 3     run a reader's copy of a lesson up to cell 3, for make cells
//
// With -stock, the cells run in an unchanged GoNB, in which the lessons must give the same outputs.
//
// Lesson names or numbers after the flags select those lessons. Weave never overwrites a notebook whose cells were
// edited in Jupyter. It also generates the contents notebook and the maps of the course, from the phases in
// internal/course; the name "contents" selects that notebook for -run. The names in course.Starters select
// the starter notebooks, which have no source: -run checks their stored outputs and runs their tests.
//
// For a notebook that is not a lesson, use "logbook notebook test". Both read cells with package internal/notebook/cells.
//
// # Source format
//
// A fenced block tagged "go" is a code cell: declarations, optionally followed by "%%" and a main body, by func
// main, or by "%test" and tests. Missing imports are added, as in the kernel. A block tagged "output" directly after it
// is the expected output, in which … matches any text within a line.
//
// A block tagged "go answer" is an exercise's solution. Everything else is prose.
//
// The markers <!-- one run --> and <!-- /one run --> after a cell or its output enclose a sample. -run fills it with
// the cell's variable output and pictures, for readers of the Markdown source. Samples are not checked, and are
// omitted from the notebook.
//
// Weave folds the outputs and samples between "**Predict:**" and its explanation, for readers of the source.
//
// Weave keeps the number in "About 30 minutes", above the first section, up to date, and likewise "about eight hours"
// on the pages that have a map of the course.
//
// A cell must print text before it displays rich output, because the two use different pipes.
//
// # Links
//
// Link to a section as on a forge: ../../docs/benchmarks.md#cpu-profiles, or #build-it within the lesson. JupyterLab's
// anchors keep a heading's case and punctuation, so weave derives the notebook's link from the target's heading. It fails
// if there is no such heading, or if JupyterLab cannot reach it: the second of two equal headings, or one with a character
// such as " or é. A link to another lesson opens its notebook, but a link to one of its sections opens its source, because
// JupyterLab opens a notebook at its top.
//
// # Quotes
//
// A quote shows at most 25 lines of a declaration. Write only the directive:
//
//	<!-- quote engine/replica Replica.Step from "for _, f := range" to "return" -->
//
// Weave adds the lines, a link to their file and <!-- /quote -->, and rewrites them when the code changes. A test fails
// if they are stale. The arguments are a Go file or a package's directory, and the name of a function, Type.Method, type,
// variable or constant. from and to select the first line that contains their text, and default to the doc comment and
// the last line. A range extends until the brackets that it opens are closed. Further pairs of from and to add ranges.
//
// # Changes
//
// A change is an edit that the lesson asks the reader to try. It goes below the cell that it edits or runs:
//
//	**Change this.** What if this cell does not sync?
//
//	<!-- change -->
//	```diff
//	-write(true)
//	+write(false)
//	```
//
//	<details><summary>Answer</summary>
//
//	```text
//	0 records survive
//	```
//
//	</details>
//
// The generated test makes the edit, runs the edited cell, and requires the lines of the text block in its output, in
// order. The diff's old lines, which are whole lines of a cell, must occur once in a cell above; the nearest such cell is
// edited. A line that starts with a space is context, and an empty line starts another edit. The directive's options are:
//
//	in "CELL"      edit this cell: CELL is its heading or some of its text
//	run "CELL"     run this cell, the first of that name from the edited one on; it may be a %test cell
//	import "PATH"  the edit uses a package that no cell imports
//	fails          the cell panics, exits with an error, or fails a test
//
// # Solutions
//
// A solution is printed as the reader pastes it: its functions have the names and signatures of those that they replace,
// and it has no tests. In the generated test each name ends with Answer, and the solution of a stub must pass its grader.
// Further tests of a solution go into answer_test.go.
//
// Outside On call, weave also writes exercise.go.txt and exercise_test.go.txt, which make start copies to mine/exercises.
// The first has the task, the stub, and the declarations that its cell and the solution use. The second runs the stub's
// cell, and each later cell that uses the answer, so those must not need the files of other cells. It leaves out their calls
// with a wrong answer in the place of the reader's. The solution imports exactly what the first file lacks, and the lesson
// has a sentence that names that file. Weave's errors give both. The task is the text between the heading "Exercise: ..."
// and that sentence. It names each parameter in backquotes, unless the stub's comment explains it.
//
// A cell that runs the reader's function prints NOT STARTED. Below it, write:
//
//	<!-- solved -->
//
// -run executes the cell with the solution instead, and adds the output, folded, and <!-- /solved -->. It omits the last
// lines if both outputs share them. The generated test checks the output like that of a change, and -accept updates it.
//
// # Generated tests
//
// Each lesson becomes one test file. The functions of a %test cell are copied unchanged. A cell with a main body
// becomes a test that runs the body in a new process, as the kernel does, and checks its output; with the build tag
// exhaustive it does so twice. All declarations share one scope, so names must be unique within a lesson. Compiler
// errors and stack traces refer to lines of the source.
package main
