package lab

import (
	"fmt"

	"logbook/engine/record"
)

// Must returns value, or panics if err is not nil. It keeps lesson code short:
//
//	log := lab.Must(commitlog.Open(dir, commitlog.Options{}))
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Check panics if err is not nil.
func Check(err error) {
	if err != nil {
		panic(err)
	}
}

// Departures returns records [from, to) of the sample data set, which has 20,000 flights in chronological order. A
// record's timestamp is the departure time, its key is the origin airport, and its value is the flight as JSON.
func Departures(from, to int) []record.Record {
	var out []record.Record
	for f := range Flights(to) {
		out = append(out, record.Record{Timestamp: f.Time(), Key: []byte(f.Origin), Value: f.JSON})
	}
	if from < 0 || from > len(out) {
		panic(fmt.Sprintf("lab: Departures(%d, %d) is out of range; the flights are numbered from 0 to 19999, and from may not exceed to", from, to))
	}
	return out[from:]
}

// Values returns one record for each of the given values. The records have no keys.
func Values(values ...string) []record.Record {
	var out []record.Record
	for _, v := range values {
		out = append(out, record.Record{Value: []byte(v)})
	}
	return out
}

// Texts returns the values of records as text, for notebook cells that print or compare them.
func Texts(records []record.Record) []string {
	var out []string
	for _, r := range records {
		out = append(out, string(r.Value))
	}
	return out
}
