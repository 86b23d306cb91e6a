// Package fileimport turns the bytes of a CSV, JSON or text file into records, for package
// workbench and logbook produce. It reads an input rightly, or returns an error with the line, the
// cause and the option that settles it.
//
// [Survey] reads a whole file, and adds to the [Options] what must hold for every record. A
// [Reader] then returns one record at a time. For a pipe, it surveys the first lines itself.
//
//	options.go, format.go   what the caller asks for, and which format a file has
//	advice.go               spells options in messages, as flags or in Go
//	input.go, binary.go     unpack gzip, and refuse other binary files
//	encoding.go, lines.go   turn bytes into UTF-8, and that into lines
//	survey.go, sample.go    decide from a whole file, or from the start of a pipe
//	reader.go               picks the parser, and adds the key and the timestamp
//	csv*.go                 find the delimiter, the header and the footer; turn rows into JSON
//	column.go, tally.go     choose a column's type
//	number.go               recognizes numbers, and value_kind.go other values
//	json*.go                split JSON into documents, and find their fields
//	time*.go                parse timestamps, with date_order.go, named_date.go, zone.go and
//	                        clock_change.go
//	limits.go, span.go      predict what a topic would reject, and collect the range of the times
//
// The package opens no input, reaches no broker and prints nothing. Its memory does not grow with
// the input.
package fileimport
