package main

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTable(t *testing.T) {
	b := bench{
		targets:   []target{{name: ours}, {name: apache}, {name: bare}},
		workloads: []workload{{rows: []row{{name: "produce", unit: "MB/s"}, costRow("latency", "ms")}}},
		starts: []samples{{
			// The machine's speed varies tenfold, and the ratios within a round hardly do.
			"produce": {ours: {190, 2000, 400}, apache: {100, 1000, 200}, bare: {190, 2000, 400}},
			// One round is too few for an interval.
			"latency": {ours: {2.5}, apache: {1.25}},
		}, {
			"produce": {ours: {630, 200, 1000}, apache: {300, 100, 500}, bare: {630, 250, 800}},
		}},
	}
	assert.Equal(t, `| workload | unit | Logbook | Apache Kafka | bare broker | vs. Apache Kafka | vs. bare broker |
| --- | --- | ---: | ---: | ---: | ---: | ---: |
| produce | MB/s | 515 | 250 | 515 | 2.00 (1.90–2.10) | 1.00 (0.80–1.25) |
| latency | ms | 2.5 | 1.25 |  | 0.50 |  |
`, b.table())
}

func TestIntervalCoversEachStart(t *testing.T) {
	usual := slices.Repeat([]float64{2}, 3)
	starts := append(slices.Repeat([][]float64{usual}, 7), []float64{1, 1.1, 1.2})
	assert.Equal(t, "2.00 (1.10–2.00)", formatRatios(starts))
}

func TestTableShowsWhatKafkaGainedAfterItsWarmUp(t *testing.T) {
	b := bench{
		targets: []target{{name: ours}, {name: apache, product: apache}},
		workloads: []workload{
			{rows: []row{{name: "produce"}}}, {rows: []row{costRow("latency", "ms")}}, {rows: []row{{name: "skipped"}}},
		},
		rounds: 3,
		starts: []samples{{
			"produce": {ours: {1, 1, 1}, apache: {100, 900, 150}},
			"latency": {ours: {1, 1, 1}, apache: {5, 9, 2}},
		}},
	}
	assert.Contains(t, b.table(), "relative to its first | ratio |  | 2.00 |  |\n")
}
