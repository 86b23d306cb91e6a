// Package cells turns the cells of a Go notebook into programs. Each cell is a new program, made of
// its own code and of the declarations of other cells, whose records are in a [Memory].
//
// The kernel (package session) and the generator of notebook tests (package nbtest) both use it,
// so they build the same program for a cell:
//
//	Split            separates the commands from the Go code   source.go, command.go
//	Source.Parse     parses that code                          syntax.go
//	Syntax.Record    lists its imports and declarations        record.go, declaration.go, import.go
//	Memory.Then      adds that record to the others            memory.go
//	Memory.Program   merges them into the cell's program       program.go, scope.go, grader.go
//
// [Reach] finds the code that other code needs, and exercise.go recognizes stubs and graded checks.
//
// The installer compiles this package and those below it into GoNB. They may import only each
// other, packages ipynb and spelling, and the standard library.
//
// # Differences from stock GoNB
//
// A notebook that must also work in stock GoNB 0.11.5 should avoid what that kernel does
// differently:
//
//   - It remembers declarations in the order in which they ran, also those that an edit has deleted.
//   - It runs the initializers of package-level variables, tests and init_… functions in
//     alphabetical order, and can evaluate "var _ = f()" twice.
//   - It keeps only the last of several init functions, of several blank imports, of imports that
//     end in the same word such as /v2, of generic types' value methods with one name, and of two
//     declarations of one name in a cell.
//   - It runs a line that starts with % or ! as a command, even in a raw string, a comment or an
//     expression.
//   - It drops a line that starts with "package", such as "packages += 3", the C code above import
//     "C", and a cell that has only "%exec f".
//   - It changes or loses constants, or fails, on "A, B = iota, iota * 10", on two const blocks
//     that start with _, and on a block of which a later cell redefines one constant.
//   - It crashes on a ! line without a command, and when standard error gets a time and a source
//     line, as with log.Lshortfile.
//   - It garbles non-ASCII text in a long output, or in a % command.
//   - It does not grade an answer in a new cell, or one that is pasted over an exercise's whole cell.
//   - It can lose a cell's last rich outputs, unless the cell calls gonbui.Sync.
//   - After it interrupts a shell command, it leaves that command's children running, and goes on
//     with the cell.
//   - It waits forever at a read of standard input without gonbui.RequestInput.
//   - It downloads a published version of a package of the notebook's own module, unless that
//     module is added in the way that docs/notebooks.md adds Logbook.
package cells
