package idempotence

import "logbook/engine/record"

// SoleProducer returns the ID of the producer that wrote all the records in frames, for
// stream.Fetched. It returns -1 if there are several, or if the producer is not idempotent.
func SoleProducer(frames []record.Frame) int64 {
	id, found := int64(-1), false
	for i := range frames {
		switch f := &frames[i]; {
		case f.Count == 0 || f.Attributes.Control():
		case found && f.ProducerID != id:
			return -1
		default:
			id, found = f.ProducerID, true
		}
	}
	return id
}
