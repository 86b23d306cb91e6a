// Package streams embeds the sample data of package lab, so that it is
// available without a checkout.
package streams

import _ "embed"

// Flights holds departures as gzipped JSON Lines. README.md describes their fields and source.
//
//go:embed flights.jsonl.gz
var Flights string
