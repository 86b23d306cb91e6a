package engine

import (
	"errors"
	"fmt"

	"logbook/engine/controller"
	"logbook/engine/metadata"
)

// explainOpenError returns the error of Open for a directory that the service refused.
func explainOpenError(dir string, err error) error {
	_, otherBroker := errors.AsType[*controller.OtherBrokerError](err)
	if otherBroker || errors.Is(err, metadata.ErrOtherController) {
		return &brokerDirectoryError{dir: dir, err: err}
	}
	return fmt.Errorf("engine: %w", err)
}

// brokerDirectoryError replaces the advice of an error that names a broker's settings, since an
// engine has no choice of controller or broker ID.
type brokerDirectoryError struct {
	dir string
	err error
}

func (e *brokerDirectoryError) Error() string {
	return fmt.Sprintf("engine: cannot open %s, which was written with another controller or broker ID, "+
		"as in a cluster; start that broker, and connect to its address", e.dir)
}

func (e *brokerDirectoryError) Unwrap() error { return e.err }
