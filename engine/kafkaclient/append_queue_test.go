package kafkaclient_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

var produces = kafkatest.Requests{Type: "Produce"}

// values returns records whose keys equal their values.
func values(all ...string) []record.Record {
	var records []record.Record
	for _, v := range all {
		records = append(records, record.Record{Key: []byte(v), Value: []byte(v)})
	}
	return records
}

// The broker stores an append, its response is lost, and the retries fail.
func TestAppendIsStoredOnceAfterALostResponse(t *testing.T) {
	t.Parallel()
	a := newAppender(t)
	var want []string
	for _, acks := range []stream.Acks{stream.AcksDefault, stream.AcksLeader} {
		for code, wantErr := range map[string]error{
			"UNKNOWN_TOPIC_OR_PARTITION":       nil,
			"NOT_LEADER_OR_FOLLOWER":           nil,
			"NOT_ENOUGH_REPLICAS_AFTER_APPEND": nil,
			"REQUEST_TIMED_OUT":                nil,
			"DUPLICATE_SEQUENCE_NUMBER":        failure.Unavailable,
			"CORRUPT_MESSAGE":                  failure.Damaged,
		} {
			a.DropResponses(produces)
			a.FailRequests(produces, code)
			want = append(want, fmt.Sprint(acks, code))

			p := stream.Partition{Topic: "t"}
			at, err := a.client.Transport().Produce(t.Context(), p, acks, values(want[len(want)-1]))
			require.ErrorIs(t, err, wantErr, code)
			if err == nil {
				require.EqualValues(t, len(want)-1, at.Offset, code)
			}
			require.Zero(t, a.PendingFaults(), code)
		}
	}
	require.Equal(t, want, a.Values("t"))
}

func TestRefusedSequenceNumberIsReplaced(t *testing.T) {
	t.Parallel()
	a := newAppender(t)
	want := []string{"OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID", "INVALID_PRODUCER_EPOCH"}
	for _, code := range want {
		a.FailRequests(produces, code)
		require.NoError(t, <-a.start(t.Context(), 0, code))
	}
	require.Equal(t, want, a.Values("t"))
}

func TestBadRecordFailsOnlyItsAppend(t *testing.T) {
	t.Parallel()
	a := newAppender(t)
	settings := map[string]string{"cleanup.policy": "compact", "max.message.bytes": "1000"}
	h, err := a.client.Create(t.Context(), stream.Topic{Name: "keyed", Partitions: 1, Settings: settings})
	require.NoError(t, err)

	var mu sync.Mutex
	acknowledged := map[int64]string{}
	var callers sync.WaitGroup
	for caller := range 12 {
		callers.Go(func() {
			for i := range 10 {
				ctx := stream.Copying(t.Context()) // turns compression off
				v := fmt.Sprintf("%d/%d%s", caller, i, strings.Repeat(" ", 100))
				switch caller {
				case 0:
					_, err := h.AppendTo(ctx, 0, append(values(v), record.Record{})...)
					assert.ErrorIs(t, err, failure.BadRequest)
				case 1:
					_, err := h.AppendTo(ctx, 0, values(strings.Repeat(v, 10))...)
					assert.ErrorIs(t, err, failure.TooLarge)
				default:
					at, err := h.AppendTo(ctx, 0, values(v)...)
					assert.NoError(t, err)
					mu.Lock()
					acknowledged[at.Offset] = v
					mu.Unlock()
				}
			}
		})
	}
	callers.Wait()

	stored := map[int64]string{}
	for offset, v := range a.Values("keyed") {
		stored[int64(offset)] = v
	}
	assert.Len(t, stored, 100)
	assert.Equal(t, acknowledged, stored)
}

// The retry of a shared batch is rejected, as after a change of the topic's settings.
func TestRejectedRetryOfASharedBatch(t *testing.T) {
	for name, stored := range map[string]bool{"stored before": true, "not stored before": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newAppender(t)
			if stored {
				a.DropResponses(produces)
			} else {
				a.FailRequests(produces, "NOT_LEADER_OR_FOLLOWER")
			}
			a.FailRequests(produces, "MESSAGE_TOO_LARGE")

			for _, err := range a.client.AppendTogether(stream.Partition{Topic: "t"}, values("a", "b", "c")) {
				if stored {
					require.ErrorIs(t, err, failure.Unavailable)
				} else {
					require.NoError(t, err)
				}
			}
			require.NoError(t, <-a.start(t.Context(), 0, "d"))
			require.Equal(t, []string{"a", "b", "c", "d"}, a.Values("t"))
		})
	}
}

func TestLargeAppendKeepsItsOrder(t *testing.T) {
	t.Parallel()
	a := newAppender(t)
	var want []string
	for i := range 3000 {
		want = append(want, fmt.Sprintf("%500d", i))
	}

	a.DropResponses(kafkatest.Requests{Type: "Produce", Skip: 1})
	_, err := a.topic.AppendTo(t.Context(), 0, values(want...)...)
	require.NoError(t, err)
	require.Zero(t, a.PendingFaults())
	require.Equal(t, want, a.Values("t"))
}
