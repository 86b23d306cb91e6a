package closing_test

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/closing"
)

var errClosed = errors.New("closed")

func TestCloseFromCallbackReportsItsErrorLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var once closing.Once
		var callbacks closing.Callbacks
		returned := make(chan struct{})
		closeFn := func() error {
			<-returned
			return io.ErrShortWrite
		}

		closing.Call(func() {
			assert.NoError(t, once.Do(&callbacks, errClosed, closeFn))
			assert.Equal(t, errClosed, once.Do(&callbacks, errClosed, closeFn))
		}, &callbacks)
		close(returned)

		err := once.Do(&callbacks, errClosed, closeFn)
		assert.ErrorIs(t, err, errClosed)
		assert.ErrorIs(t, err, io.ErrShortWrite)
	})
}

func TestUnrelatedCallbackWaits(t *testing.T) {
	var once closing.Once
	var own, other closing.Callbacks
	closing.Call(func() {
		assert.Equal(t, io.EOF, once.Do(&own, errClosed, func() error { return io.EOF }))
	}, &other)
}
