package client_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/wire"
)

// A corrupt leader takes only unnumbered batches, and would store a second copy.
func TestCorruptLeaderGetsNoBatchThatItMayHave(t *testing.T) {
	for name, codes := range map[string][]failure.Code{
		"numbered attempt":   {wire.Unavailable, wire.Damaged},
		"unnumbered attempt": {wire.Damaged, wire.Unavailable},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sent := 0
				answer := func(_ int, e wire.Envelope) (string, any) {
					if e.Type != "produce" {
						return e.Type, metadata("a:1")
					}
					sent++
					if sent <= len(codes) {
						return "error", &wire.Error{Code: codes[sent-1]}
					}
					return e.Type, wire.ProduceReply{}
				}
				w := &fakeCluster{
					dials:  map[string]int{},
					answer: map[string]func(int, wire.Envelope) (string, any){"a:1": answer},
				}
				c := w.client(t, time.Minute, "a:1")

				_, err := c.Produce(t.Context(), "t", 0, "", wire.Record{Value: []byte("x")})
				require.ErrorContains(t, err, "may have been stored")
				assert.Equal(t, len(codes), sent)

				_, err = c.Produce(t.Context(), "t", 0, "", wire.Record{Value: []byte("y")})
				require.NoError(t, err)
			})
		})
	}
}
