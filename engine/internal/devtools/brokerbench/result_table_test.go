package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTable(t *testing.T) {
	b := bench{
		targets:   []target{{name: ours}, {name: apache}, {name: bare}},
		workloads: []workload{{rows: []row{{name: "produce", unit: "MB/s"}, costRow("latency", "ms")}}},
		samples: map[cell][]float64{
			// The machine's speed varies tenfold, and the ratios within a round hardly do.
			{"produce", ours}:   {190, 2000, 400, 630, 200, 1000},
			{"produce", apache}: {100, 1000, 200, 300, 100, 500},
			{"produce", bare}:   {190, 2000, 400, 630, 250, 800},
			// One round is too few for an interval.
			{"latency", ours}: {2.5}, {"latency", apache}: {1.25},
		},
	}
	assert.Equal(t, `| workload | unit | Logbook | Apache Kafka | bare broker | vs. Apache Kafka | vs. bare broker |
| --- | --- | ---: | ---: | ---: | ---: | ---: |
| produce | MB/s | 515 | 250 | 515 | 2.00 (1.90–2.10) | 1.00 (0.80–1.25) |
| latency | ms | 2.5 | 1.25 |  | 0.50 |  |
`, b.table())
}
