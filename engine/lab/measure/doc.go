// Package measure (teaching API) shows the results of an experiment: [ShowTable], [ShowBars],
// [ShowLines] and [ShowDistribution] draw a slice of structs, and take the names of its fields.
// Outside a notebook they print a text version, which is what a notebook's test compares. They
// panic if a field does not exist or cannot be drawn.
//
// An axis is labeled with its field's name and unit. A duration gets a unit that suits its size,
// and a number gets the one in its field's tag:
//
//	type Sample struct {
//		At  time.Duration
//		Lag float64 `unit:"records"`
//	}
//
// The package also has the performance lesson's instrumented file system, load generators and flame
// graphs. It is separate from lab so that other cells need not link its dependencies.
package measure
