// Package workbench (public API) loads files into topics, queries and exports records, and shows charts, consumer lag
// and segment files.
//
//	log, err := opener.Open("data") // or logbook://host:9400, or kafka://host:9092
//	result, err := workbench.Load(ctx, log, "flights", "flights.csv", workbench.LoadOptions{Key: "origin", Time: "date"})
//	err = workbench.ShowRecords(ctx, log, "flights", workbench.Query{Key: "DTW", From: "2001-03-01"})
//
// The Show functions display HTML or SVG in a GoNB notebook, and print text to standard output elsewhere. They never
// join a group or commit an offset. Their output is for people, and its layout may change.
//
// The rest of this comment has the exact rules. They also hold for logbook produce and logbook
// consume, whose flags match the options.
//
// # Loading text
//
// Before [Load] sends anything, it reads the whole file to choose the types and the order of dates,
// and then checks every row.
//
// Without Charset, a line that is not valid UTF-8 is an error. With the Charset "utf-8", the format
// "lines" stores any bytes. If another Charset would garble a line that is valid UTF-8, the first
// such line gets a note, and the second is an error.
//
// JSON is stored as it is written, without its white space. NaN is an error, except in the format
// "lines".
//
// # Loading CSV
//
// Delimiters and quotes:
//
//   - A comma, semicolon, tab or | is detected from the first 100 lines, or from a "sep=" line. If
//     a tab and another delimiter both fit every row, the tab wins. Any other tie is an error,
//     unless quotes or spaces settle it.
//   - CR LF and CR are read as LF, also inside quotes.
//   - A quote inside a field, as in 27" wide, is an ordinary character.
//   - If the file does not parse otherwise, \" in quotes is an escape, as MySQL exports it, with a
//     note. Then \\ is a backslash, and \N is null.
//   - If the quotes of tab-separated rows do not pair up, every quote is an ordinary character,
//     with a note.
//   - A row with too few or too many fields, a quoted field that is not closed, and over 100,000
//     columns are errors.
//
// The header:
//
//   - A title or comments (#, //, -- or /*) above the header are skipped with a note, and so is a
//     repeated header. A header that starts like a comment is kept, with a note if it could also be
//     a comment.
//   - One word directly above a table of text, such as "name" above "Smith, John", is an error,
//     since it could be a title or the header of one column.
//   - A first row is an error if it has a number, a numeric date, or a value like those below it,
//     such as 10:00, 01234, LH400 or a label that recurs. The error asks for Columns or HeaderLine,
//     and puts the likelier reading first.
//   - Any other first row of plain words that is as wide as the table is the header. A note says so,
//     unless numbers, dates or the like below it confirm that.
//   - One or two rows of words between the header and the numbers are an error. They may be units,
//     or the header below a title as wide as the table. The error gives the HeaderLine and Columns
//     for each case, and the Types in case the row is a record. The flags apply to every input of a
//     command, so load such a file alone.
//   - A first column without a name becomes the field _index. A repeated name gets the suffix _2,
//     _3 and so on, with a note.
//
// Other rows:
//
//   - Blank rows, and empty columns without a name, are skipped.
//   - A subtotal, a total row, and lines with too few fields at the end are errors until Footer is
//     set. A total has the sum of the records above it, back to another total or to the start, and
//     a label such as "Total" in any column, or else an empty first field and only numbers.
//   - If the rows with a bare label such as "Total" are mostly such sums, all of them are totals; if
//     not, it is a category. A label with other words, such as "North Total", needs its own sum. A
//     row with only "Total" and numbers that cannot be checked also counts, at the table's end.
//   - A total above its parts, one with another label, and a subtotal of more than about 150,000
//     fields are stored. A note names the first stored row that has only a label such as "Total".
//
// Types:
//
//   - A column with only numbers, such as 42 and -1.50, and empty fields has JSON numbers with the
//     same digits. An empty field is null.
//   - A column of numbers that also has 007, n/a, (5.25) or a word has strings in every record, and
//     so has a column of values such as $12.50, 7% or 12 kg. A note says so, unless the column is
//     mostly text.
//   - 45E1234 and .22 are numbers if the column has decimals, and otherwise text.
//   - 1,5 is an error that asks for Numbers if the delimiter is a semicolon. With another delimiter
//     it is a string, with a note. In a column of text, it is just a string.
//   - 19.513 is an error that asks for Numbers if the delimiter is a semicolon, because the point
//     may separate thousands. It is a number if its own column, or any column but the first, has a
//     fraction such as 0.25.
//
// # Loading timestamps
//
//   - A date with an English month, as in 25-Sep-21, "Sept. 25, 2021" or 25SEP2021, may have a
//     weekday, a zone, and a clock such as 14:30 or "at 2:30 p.m.".
//   - A two-digit year is from 1969 to 2068. If the date has a month name, a note says so.
//   - 21-Sep-25 has the day first, unless TimeFormat is "06-Jan-02". If the spread of the numbers
//     suggests that the year is first, an error gives both layouts.
//   - 1/5/2024 and 05.01.24 are read in the one order of day and month that fits every row, with a
//     note.
//   - 2023063022 may be a date and an hour. It is an error that gives the layout, if it is the
//     first timestamp and would be in the future as a Unix time.
//   - An offset or a zone, such as UTC, GMT+2 or Asia/Tokyo, is applied. An abbreviation such as
//     EST is an error unless Location uses it.
//   - A time slot, such as 09:00-10:00, is read as its start if TimeFormat has "15:04-15:04".
//     Otherwise its second part is read as an offset if some row cannot be a slot, or, with a note,
//     if that part is the same in every row. In any other case it is an error.
//   - With the RepeatedHour "ordered", the second pass through the hour starts where the sorted
//     rows step back.
//   - A date alone is the start of its day, even if midnight is skipped.
//   - 20240102, "Sep 2021", 31-Sep-21 and {"$date": …} are errors that name the cause, and any
//     layout or field to use.
//   - A timestamp that is more than a day ahead gets a note.
//
// # Imperfect JSON
//
// A query finds fields in JSON that departs from the standard in these ways. The column "value"
// still has the stored bytes.
//
//   - NaN, Infinity and -Infinity, as Python writes them, are read as strings.
//   - A byte-order mark and zero bytes at the end are ignored. UTF-16 with that mark is converted.
//   - In a string, a byte that is not UTF-8 is read as Latin-1, and a line break or another control
//     character is read as itself.
//
// Any other invalid JSON, binary data, and text with JSON inside it have no fields. If the query
// needs a field, a note counts those records, and gives the offset of one. Plain text and null
// values are not counted.
//
// # Limits of a query
//
//   - A table has up to 1,000 rows and 100 fields. A cell is truncated at 200 characters or 32
//     binary bytes, and then ends in a checksum.
//   - A CSV export without Columns has up to 1,000 fields. A value with further fields stays whole.
//   - A count fails beyond 1,000,000 distinct values, or 128 MiB of them.
//   - One value is split into up to 10,000 fields, with 1 MiB of field names. Beyond that, its
//     nested objects stay whole, with a note.
//   - JSON that is nested more than 10,000 levels deep counts as invalid.
//   - The path of a field may have 32 levels, and cover 250,000 values in one record. A note counts
//     the records beyond that.
//   - A query reads ahead by up to 64 MiB, plus one record for each partition.
//
// Package [logbook/engine/schema] has the limits for Avro and Protobuf.
package workbench
