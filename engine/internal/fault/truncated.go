package fault

import (
	"fmt"

	"logbook/engine/failure"
)

// Truncated returns the error for a fetch at offset, from a log that has lost the records from
// firstLost on, and has given their offsets to new ones. logStart is its log start offset.
func Truncated(partition fmt.Stringer, offset, logStart, firstLost int64) error {
	return &failure.Error{
		Code: failure.OutOfRange, Offset: offset,
		LogStartOffset: logStart, LogEndOffset: max(logStart, firstLost),
		Message: fmt.Sprintf("%s has lost its records at offsets %d to %d, and new records have "+
			"those offsets; read again from offset %[2]d", partition, firstLost, offset-1),
	}
}
