// Package grading runs students' answers against the checks of a teacher's notebook.
//
// An answer is a declaration that a cell tagged "solution" replaces, or a stub. A check is a
// statement that calls lab.Grade or lab.Exercise. Each check becomes a program of its own, made of
// the teacher's code up to the answers, and of the student's code from there on. So nothing else in
// a student's notebook runs, and the order of its cells matters only for a name declared twice.
//
//	read the cells of either notebook      source.go
//	find answers, checks and exercises     assignment.go, check.go
//	find and read the submissions          find.go, submission.go
//	put together a check's program         program.go, rename.go
//	run the programs, and give marks       grader.go, report.go
//
// Package nbtest builds and runs the programs. Package handout uses [Assignment.CheckHandout].
package grading
