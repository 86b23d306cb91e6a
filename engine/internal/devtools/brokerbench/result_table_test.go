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
			{"produce", ours}: {400, 200}, {"produce", apache}: {100, 900, 200}, {"produce", bare}: {400},
			{"latency", ours}: {2.5}, {"latency", apache}: {1.25},
		},
	}
	assert.Equal(t, `| workload | unit | Logbook | Apache Kafka | bare broker | vs. Apache Kafka | vs. bare broker |
| --- | --- | ---: | ---: | ---: | ---: | ---: |
| produce | MB/s | 300 (200–400) | 200 (100–900) | 400 (400–400) | 1.50 | 0.75 |
| latency | ms | 2.5 (2.5–2.5) | 1.25 (1.25–1.25) |  | 0.50 |  |
`, b.table())
}
