package kafkaclient_test

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func dial(t testing.TB, brokers ...string) *kafkaclient.Client {
	t.Helper()
	k, err := kafkaclient.Dial(kafkaclient.Options{Brokers: brokers})
	require.NoError(t, err)
	t.Cleanup(func() { k.Close() })
	return k
}

func TestCallsHonorDeadlinesWhileTheBrokerHangs(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"t": 1}})
	k := dial(t, c.Addrs()...)
	h, err := k.Topic(t.Context(), "t")
	require.NoError(t, err)
	_, err = h.Append(t.Context(), record.Record{})
	require.NoError(t, err)
	r, err := k.Consumer(t.Context(), stream.ConsumerOptions{ID: "c", Topic: "t"})
	require.NoError(t, err)
	for _, kind := range []string{"ApiVersions", "Metadata", "Produce", "Fetch", "ListOffsets", "ListGroups", "DeleteTopics"} {
		c.DelayRequests(kafkatest.Requests{Type: kind, Count: -1}, time.Hour)
	}
	defer c.Heal()
	for name, call := range map[string]func(context.Context) error{
		"Append":      func(ctx context.Context) error { _, err := h.Append(ctx, record.Record{}); return err },
		"Fetch":       func(ctx context.Context) error { _, err := r.Fetch(ctx, 1); return err },
		"Groups":      func(ctx context.Context) error { _, err := k.Groups(ctx); return err },
		"DeleteTopic": func(ctx context.Context) error { return k.DeleteTopic(ctx, "t") },
		"Commit":      r.Commit,
		"Refresh":     h.Refresh,
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
		assert.ErrorIs(t, call(ctx), context.DeadlineExceeded, name)
		cancel()
	}
}

func TestRetryReportsOnlyTheCallersCancellation(t *testing.T) {
	const patience = 3 * time.Second
	wrapped := fmt.Errorf("unable to dial: %w", context.Canceled)

	for _, last := range []error{context.Canceled, wrapped, io.EOF} {
		synctest.Test(t, func(t *testing.T) {
			attempt := func() error { return last }

			err := kafkaclient.Retry(t.Context(), patience, attempt)
			assert.ErrorIs(t, err, failure.Unavailable)
			assert.ErrorIs(t, err, context.DeadlineExceeded)
			assert.NotErrorIs(t, err, context.Canceled)
			if last == io.EOF {
				assert.ErrorIs(t, err, io.EOF)
			}

			short, stop := context.WithTimeout(t.Context(), time.Second)
			defer stop()
			err = kafkaclient.Retry(short, patience, attempt)
			assert.ErrorIs(t, err, context.DeadlineExceeded)
			assert.NotErrorIs(t, err, context.Canceled)
			assert.NotErrorIs(t, err, failure.Unavailable)

			canceled, cancel := context.WithCancel(t.Context())
			time.AfterFunc(time.Second, cancel)
			err = kafkaclient.Retry(canceled, patience, attempt)
			assert.ErrorIs(t, err, context.Canceled)
			assert.NotErrorIs(t, err, failure.Unavailable)
		})
	}
}
