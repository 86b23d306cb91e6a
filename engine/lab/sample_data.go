package lab

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"iter"
	"math"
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
	return readEvents(streams.Flights, n, func(f *Flight, line []byte) { f.JSON = line })
}

// Earthquake is an event from testdata/streams/earthquakes.jsonl.gz.
type Earthquake struct {
	Millis    int64   `json:"time"` // Unix time
	Magnitude float64 `json:"mag"`
	Place     string  `json:"place"` // such as "20km NNE of Lima, Montana"

	JSON []byte `json:"-"` // the raw input line
}

// Region returns the state or country: the part of Place after the last comma.
func (e Earthquake) Region() string {
	return strings.TrimSpace(e.Place[strings.LastIndex(e.Place, ",")+1:])
}

// Earthquakes iterates over 1,707 real earthquakes from one week of 2018, in chronological order.
func Earthquakes() iter.Seq[Earthquake] {
	return readEvents(streams.Earthquakes, math.MaxInt, func(e *Earthquake, line []byte) { e.JSON = line })
}

// readEvents iterates over the first n events of a gzipped JSON Lines file.
func readEvents[E any](gzipped string, n int, keep func(event *E, line []byte)) iter.Seq[E] {
	return func(yield func(E) bool) {
		z, err := gzip.NewReader(strings.NewReader(gzipped))
		must(err)
		lines := bufio.NewScanner(z)
		for i := 0; i < n && lines.Scan(); i++ {
			var e E
			line := append([]byte(nil), lines.Bytes()...)
			must(json.Unmarshal(line, &e))
			keep(&e, line)
			if !yield(e) {
				return
			}
		}
		must(lines.Err())
	}
}
