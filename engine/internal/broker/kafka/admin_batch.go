package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// adminResult waits for the outcome of one entry of an admin request. It returns a Kafka error
// code, and the error that explains it, if any. Call it once.
type adminResult func() (code int16, err error)

// finished returns the result of an entry that does not need the controller.
func finished(code int16, err error) adminResult {
	return func() (int16, error) { return code, err }
}

func invalidRequest(message string) adminResult {
	return finished(kerr.InvalidRequest.Code, errors.New(message))
}

// startAdmin is like runAdmin, but does not wait. codeOf converts the operation's error.
func (c *conn) startAdmin(action string, details any, codeOf func(error) int16, run func(done func(error))) adminResult {
	outcome := make(chan error, 1)
	run(func(err error) { outcome <- err })
	return func() (int16, error) {
		err := <-outcome
		c.logChange(action, details, err)
		return codeOf(err), err
	}
}

// adminBatch holds the started entries of a request. Starting many before waiting for any lets the
// brokers share their disk writes and round trips among them.
type adminBatch struct{ pending []func() }

// maxPendingEntries limits the started entries of a request. Thousands of changes in the
// controller's queue would delay its heartbeats long enough to cause an election.
const maxPendingEntries = 256

// add arranges for an entry's result to be stored in the given fields of the response.
func (b *adminBatch) add(result adminResult, code *int16, message **string) {
	b.addFunc(func() {
		var err error
		*code, err = result()
		*message = errorMessage(err)
	})
}

// addFunc adds an entry for which wait waits. If the batch is full, it waits for the oldest entry.
func (b *adminBatch) addFunc(wait func()) {
	b.pending = append(b.pending, wait)
	if len(b.pending) == maxPendingEntries {
		b.pending[0]()
		b.pending = b.pending[1:]
	}
}

// finish waits for all entries.
func (b *adminBatch) finish() {
	for _, wait := range b.pending {
		wait()
	}
	b.pending = nil
}
