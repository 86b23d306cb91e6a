package stage

import "time"

// Outcome is what a load was told about one record, and when.
type Outcome struct {
	Partition         Partition
	Number            int
	Created, Answered time.Duration
	IsAcknowledged    bool
}

// History returns the outcomes of the load's records, in no particular order.
func (l *Load) History() (history []Outcome) {
	for _, w := range l.writers {
		for _, r := range w.acknowledged {
			history = append(history, Outcome{w.partition, r.number, r.created, r.answered, true})
		}
		for _, r := range w.refused {
			history = append(history, Outcome{w.partition, r.number, r.created, r.answered, false})
		}
	}
	return history
}

// AfterEachMillisecond calls fn in virtual time, also while a method of the stage waits.
func (s *Stage) AfterEachMillisecond(fn func()) {
	s.after(time.Millisecond, func() {
		fn()
		s.AfterEachMillisecond(fn)
	})
}
