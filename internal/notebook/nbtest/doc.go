// Package nbtest turns a GoNB notebook into a Go test. Like the kernel, it has package cells make a
// new program of each cell, from the cell and the declarations that are remembered. Cells
// whose programs can share a package go into one test file, and each runs in a new process of the
// test binary. Any other cell keeps its program as a file of its own, which the test builds.
//
// A notebook's path enters at [WriteKind] (write.go, or draft.go while a kernel still runs it) or at
// [CheckKind] (check.go), and find.go expands patterns into paths. generate.go runs these steps:
//
//	read the cells         notebook.go, declaration.go, imports.go
//	imitate the kernel     kernel.go, magic.go
//	describe each cell     step.go, program.go, statement.go, running_code.go, heading.go
//	compile and vet        module.go, environment.go, go_command.go
//	fail unsafe cells      commits.go, scripts.go, unrun.go
//	find the files in use  paths.go, moves.go
//	divide the cells       shared.go, package_path.go
//	write the code         generator.go, solved.go, go_file.go, line_directives.go, embedded_runner.go,
//	                       join.go, markdown.go, long_literals.go
//	advise the user        notes.go, logbook_command.go
//
// directory.go stores the result. Packages runner, sandbox and expect are the part that runs in the
// test.
//
// Three tools use the same rules: rerun runs cells again (rerun.go), weave checks the starter
// notebook (compare_runs.go), and package grading runs students' answers (workspace.go).
//
// Only a [Workspace] runs cells. The package imports nothing from the engine. It never changes a notebook, a
// go.mod, or a file that it did not generate.
//
// # What a test checks
//
// Standard output and standard error are compared separately. The comparison leaves out the
// location of lab.Fresh, the short file names of package log, and the kernel's note on module
// versions. A date in the format of package log may differ only if it is the time of the run; a
// test that is kept without its notebook compares no such date. A line that is redrawn with \r or
// \b is compared in its final state, including what remains of a longer, earlier state.
//
// A tolerance applies to each number and duration that stands by itself, so not to those in p99,
// a date or a checksum, and it ignores the alignment of their lines. Before a failure suggests one,
// the test runs the notebook again up to that cell, unless it runs in place.
//
// When a failure suggests a pattern to ignore, the pattern spares the values that did not change,
// or else the failure lists them. Inside an Example function, a line number can be off if gofmt
// would split or remove lines.
//
//   - A cell that the kernel refuses, or that does not compile, fails.
//   - An exercise's verdict comes from lab.Grade or lab.Exercise, not from printed words.
//   - A %test cell that runs no test fails. So does a cell that declares a test that no cell runs,
//     or an uncalled function that looks like a misspelled test.
//   - Markdown is compared if the cell calls gonbui.DisplayMarkdown itself, or through a function
//     of the notebook.
//   - An interrupted cell fails without running, but an interrupted shell command is skipped.
//   - A %test cell may stub its keyboard input. It runs, and all its tests are skipped only if it
//     reads the real standard input. Reading /dev/stdin can go unnoticed. Other cells get empty
//     input.
//   - With the tag raises-exception, the tests that were saved as passing must pass. So must such
//     subtests, unless the output varies.
//   - With --solved, checks with the same code are one exercise. So a pasted copy of a check cell
//     is no further exercise, but another function under the same name is. Of a long output, such a
//     test keeps the first and the last megabyte.
//
// # How cells run
//
// A cell waits for a background job that keeps its output open. Other background processes end with
// the test. As in the kernel, a failed command does not stop its cell. Commands that start a test,
// and those for the kernel's module, are listed and skipped.
//
// A cell that would behave differently in the test's own package, as with encoding/gob, is built
// separately, which takes longer. Source files and line numbers, as from runtime.Caller, always
// differ from the kernel's.
//
// # Known faults
//
//   - A test runs an interrupted cell again, and can hang, if its program handled the signal and
//     exited with 0, or if stock GoNB saved it without the line "signal: interrupt". A cell that
//     dies of its own SIGINT, or whose shell command prints that line, counts as interrupted.
//   - Under -race, a test hangs at a cell that was saved with a deadlock, which Go does not detect
//     in such a build.
//   - A test fails on a redrawn line whose final state Jupyter did not save whole. Print each state
//     at once after \r, padded to one width, without \b.
//   - Generating a test takes about six times the notebook's size in memory.
//
// # Which files a test copies
//
// Each run decides anew for every file and folder beside or above the notebook, and treats a folder
// as a whole. It copies the module, and whatever a cell mentions, up to 10 GiB in all. A file
// counts as at least 16 KiB. The cells reach everything else through symbolic links to the
// originals.
//
// A cell mentions a folder if it has a string or a shell word that is a relative path to the folder
// or into it, even if it only prints that path:
//
//   - Constants, +, filepath.Join and fmt.Sprintf are evaluated, and patterns such as "*.csv"
//     count.
//   - The strings ".", "..", "%s" and "*" mention nothing. Nor does a pattern that gives only one
//     or two letters of a longer name, although up to 1 GiB of its matches is copied.
//   - The words of a script that a cell or another such script mentions count as the cell's, as
//     the script was when the test was generated. A script starts with #!, or its name ends in .sh,
//     .bash, .py or .mk.
//   - The command git mentions .git.
//   - A notebook inside a data directory, which is one with a log or a lock file, mentions that
//     directory.
//   - A cell with "test: skip" still counts, but one with the tag skip-execution does not.
//
// The target of a symbolic link is copied with the link. If the target is a file, so is that file's
// whole folder, unless the link is in the bin folder of a Python virtual environment.
//
// "test: copy PATH" copies PATH whatever its size. For a file or a missing path, it copies the
// whole folder. For a part of a data directory, it copies the whole data directory, and for a path
// through a symbolic link, the link's whole target.
//
// With "test: copy ../data/out", the rest of ../data is copied if it fits in 10 GiB, and is
// otherwise linked. The module's folders that no cell mentions have another 10 GiB. If the copy
// then does not fit on the disk, the test tries again with 1 GiB for each of these two limits.
// Another folder that a cell mentions, and that links into ../data, can still be refused as too
// large; the cell must then use the target's path.
//
// # Commits and moves
//
// Logbook's Go clients and the logbook command refuse to commit, reset or delete offsets in a log
// that outlives the test, and the cell fails even if it ignores the error. Other clients cannot
// refuse. So a cell whose code has a consumer group of kcat, franz-go or a similar client fails
// without running, unless the notebook starts the broker.
//
// A test does not start if a plain mv or os.Rename would move an existing outside file into the
// copy. It detects other moves after the run, by looking in the copy for files that are older than
// the run. So an old file that a cell has unpacked can fail a notebook that also moves files.
// Ctrl-C leaves the copy in place if the notebook may move files, or if the module has linked
// folders.
package nbtest
