// Package grading runs students' answers against the checks of a teacher's notebook.
//
// An answer is a declaration that a cell tagged "solution" replaces, or a stub. A check is a
// statement that calls lab.Grade or lab.Exercise. Each check becomes a program of its own, made of
// the teacher's code up to the answers, and of the student's code from there on. So a fault
// elsewhere in a student's notebook costs nothing. If the rest of it may change a verdict, the mark
// is [Unclear].
//
//	read the cells of either notebook      source.go
//	find answers, checks and exercises     assignment.go, check.go
//	find and read the submissions          find.go, submission.go, unseen.go
//	put together a check's program         program.go, reach.go, rename.go
//	run the programs, and give marks       grader.go, report.go
//	compare them with "Run all"            plain.go, effects.go
//
// Package nbtest builds and runs the programs. Package handout uses [Assignment.CheckHandout].
package grading
