// Package cells turns the cells of a Go notebook into programs. Each cell is a new program, made of
// its own code and of the declarations that earlier cells left in a [Memory].
//
// The kernel (package session) and the generator of notebook tests (package nbtest) both use it,
// so they build the same program for a cell:
//
//	Split            separates the commands from the Go code     source.go, command.go
//	Source.Parse     parses that code                            syntax.go
//	Memory.With      merges its imports and declarations         memory.go, declaration.go, import.go
//	Memory.Program   puts together the cell's program            program.go
//
// The installer compiles this package and those below it into GoNB. They may import only each
// other, package spelling and the standard library.
package cells
