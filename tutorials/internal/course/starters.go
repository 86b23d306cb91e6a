package course

// Starters are the notebooks from which readers begin their own. They are not lessons: they are
// edited in Jupyter, and have no other source.
var Starters = []string{"experiment", "failover-cost", "deploy-cost"}
