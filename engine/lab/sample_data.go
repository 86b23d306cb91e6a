package lab

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"iter"
	"strings"
	"time"

	"logbook/testdata/streams"
)

// Flight is a departure from testdata/streams/flights.jsonl.gz.
type Flight struct {
	Date        string `json:"date"`     // local departure time, as "YYYY/MM/DD HH:MM"
	Delay       int    `json:"delay"`    // minutes
	Distance    int    `json:"distance"` // miles
	Origin      string `json:"origin"`   // IATA airport code
	Destination string `json:"destination"`

	JSON []byte `json:"-"` // the raw input line
}

// Time returns the departure time, treating local time as UTC.
func (f Flight) Time() time.Time {
	t, err := time.Parse("2006/01/02 15:04", f.Date)
	must(err)
	return t
}

// Flights iterates over the first n of 20,000 real departures from 2001, in chronological order.
func Flights(n int) iter.Seq[Flight] {
	return func(yield func(Flight) bool) {
		z, err := gzip.NewReader(strings.NewReader(streams.Flights))
		must(err)

		lines := bufio.NewScanner(z)
		for i := 0; i < n && lines.Scan(); i++ {
			var f Flight
			must(json.Unmarshal(lines.Bytes(), &f))
			f.JSON = bytes.Clone(lines.Bytes())
			if !yield(f) {
				return
			}
		}
		must(lines.Err())
	}
}
