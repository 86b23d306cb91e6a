package fault

import (
	"fmt"

	"logbook/engine/failure"
)

// StaleCommit returns the error for a commit of an offset that was read in a deleted topic.
func StaleCommit(partition fmt.Stringer) error {
	return &failure.Error{Code: failure.Rejoin, Message: fmt.Sprintf(
		"the offset of %s was not committed, because the topic was deleted and recreated; "+
			"fetch again to read the new topic from its start", partition)}
}
