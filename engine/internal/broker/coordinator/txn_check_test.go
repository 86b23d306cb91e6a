package coordinator

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/transaction"
	"logbook/engine/internal/fault"
)

// stubHost implements the part of Host that checkResponse uses.
type stubHost struct{ Host }

func (stubHost) AsError(err error) *failure.Error {
	code, _ := fault.Of(err)
	return &failure.Error{Code: code, Message: err.Error(), Err: err}
}

// The brokers of a mixed cluster identify transaction errors by these reasons.
func TestTransactionErrorsReachThePeer(t *testing.T) {
	c := &Coordinator{host: stubHost{}}
	for reason, want := range map[string]error{
		"busy":             transaction.ErrBusy,
		"fenced":           transaction.ErrFenced,
		"unknown_producer": transaction.ErrUnknownProducer,
		"state":            transaction.ErrState,
	} {
		sent := c.checkResponse(7, 3, fmt.Errorf("broker 2: %w", want))
		assert.Equal(t, reason, sent.Reason)
		assert.ErrorIs(t, sent.toError(), want)
	}
	assert.NoError(t, c.checkResponse(7, 3, nil).toError())
}
