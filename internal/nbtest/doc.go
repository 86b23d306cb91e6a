// Package nbtest turns a GoNB notebook into a Go test. It follows the rules of GoNB v0.11, and weave uses the same code to
// read the cells of lessons.
//
// The kernel builds each cell as a new program, from the cell and the declarations that it remembers. [Write] composes and
// compiles the same programs. Cells whose programs can share a package go into one test file, and each runs in a new
// process of the test binary. Any other cell, such as one that redefines a name, keeps its program as a file of its own,
// which the test builds. Package runner is the part that runs in the test.
package nbtest
