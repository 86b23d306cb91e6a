// Package streams (implementation detail) embeds the sample data of package lab, so that it is
// available without a checkout.
package streams

import _ "embed"

// The event streams, as gzipped JSON Lines. README.md describes their fields and sources.
var (
	//go:embed flights.jsonl.gz
	Flights string

	//go:embed earthquakes.jsonl.gz
	Earthquakes string
)
