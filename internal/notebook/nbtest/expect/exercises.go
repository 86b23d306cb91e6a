package expect

// VerdictKey holds the verdict of lab.Exercise in the metadata of an invisible output.
const VerdictKey = "logbook_verdict"

// The verdicts of an exercise.
const (
	Passed     = "PASSED"
	Failing    = "FAILING"
	NotStarted = "NOT STARTED"
)

// Verdict returns the last verdict that lab.Exercise saved in the cell, or "". Releases before 1.6
// saved none.
func (c Cell) Verdict() (verdict string) {
	for _, o := range c.Outputs {
		if saved, ok := o.Metadata[VerdictKey].(string); ok {
			verdict = saved
		}
	}
	return verdict
}
