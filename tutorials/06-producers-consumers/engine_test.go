package lesson

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/consumer"
	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/engine/stream"
)

func TestL06_TheAcknowledgementLocatesTheRecord(t *testing.T) {
	e := newEngine(3)
	defer e.Close()
	p := lab.Must(e.Producer(ctx, "flights", stream.ProducerOptions{}))
	ack := lab.Must(p.Send(ctx, record.Record{Value: []byte("DTW to LAS")}))
	require.NoError(t, p.Close(), "the topic outlives its producer")

	at := stream.Partition{Topic: ack.Topic, ID: ack.Partition}
	f := lab.Must(e.Transport().Fetch(ctx, stream.Fetch{Partition: at, Offset: ack.Offset}))
	require.Equal(t, []string{"DTW to LAS"}, lab.Texts(f.Records))
	require.Equal(t, ack.Timestamp.UnixMilli(), f.Records[0].Timestamp.UnixMilli())
}

func batchesSent(waitForEach bool) int64 {
	e := newEngine(0)
	defer e.Close()
	p := lab.Must(e.Producer(ctx, "flights", stream.ProducerOptions{
		BatchRecords: 500,
		Linger:       time.Minute, // so that timing plays no part; a few milliseconds is typical
	}))
	defer p.Close()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for _, flight := range lab.Departures(0, 300) {
		lab.Must(p.SendAsync(ctx, flight)) // Send would time out here, waiting for the linger time
		if waitForEach {
			lab.Check(p.Flush(ctx)) // send the buffer and wait for the acknowledgement
		}
	}
	lab.Check(p.Flush(ctx))
	return p.Stats().Batches
}

func TestL06_AsynchronousSendsShareABatch(t *testing.T) {
	require.EqualValues(t, 1, batchesSent(false))
	require.EqualValues(t, 300, batchesSent(true), "control: without buffering")
}

// boardLag asks the engine for the lag, as a monitoring tool would.
func boardLag(e *engine.Engine) int {
	return int(lab.Must(e.DescribeGroup(ctx, "board")).Offsets[0].Lag)
}

func TestL06_LagFallsWithCommitsNotFetches(t *testing.T) {
	e := newEngine(9)
	defer e.Close()
	c := board(e)
	require.NoError(t, c.Commit(ctx))
	require.Len(t, lab.Must(c.Fetch(ctx, 6)), 6)
	require.Equal(t, 9, boardLag(e), "control: without a commit")
	require.NoError(t, c.Commit(ctx))
	require.Equal(t, 3, boardLag(e))
}

type history struct {
	commitZero bool  // the consumer committed offset 0 before it stopped
	logStart   int64 // records below this offset have since been deleted
}

func firstFetch(h history, policy stream.Reset) string {
	e := newEngine(9)
	defer e.Close()
	if h.commitZero {
		lab.Check(board(e).Commit(ctx))
	}
	lab.Must(e.DeleteRecords(ctx, "flights", 0, h.logStart))

	c := lab.Must(e.Consumer(ctx, stream.ConsumerOptions{ID: "board", Topic: "flights", Reset: policy}))
	records, err := c.Fetch(ctx, 100)
	if errors.As(err, new(*stream.OutOfRangeError)) {
		return "out of range"
	}
	lab.Check(err)
	return fmt.Sprint(len(records), " records")
}

func TestL06_NoCommitDiffersFromCommittingZero(t *testing.T) {
	require.Equal(t, "9 records", firstFetch(history{commitZero: true}, stream.ResetToLatest))
	require.Equal(t, "0 records", firstFetch(history{}, stream.ResetToLatest), "control: without the commit")
}

func TestL06_ADeletedOffsetIsAnError(t *testing.T) {
	tooLate := history{commitZero: true, logStart: 6}
	require.Equal(t, "out of range", firstFetch(tooLate, stream.ResetError))
	require.Equal(t, "3 records", firstFetch(tooLate, stream.ResetToEarliest), "control: with a reset")
}

func replay(e *engine.Engine) *stream.Consumer {
	c := board(e)
	lab.Must(c.Fetch(ctx, 9))
	lab.Check(c.Commit(ctx))
	lab.Check(c.SeekTo(1))
	lab.Must(c.Fetch(ctx, 2))
	return c
}

func TestL06_ReplayingDoesNotRewindTheCommittedOffset(t *testing.T) {
	e := newEngine(9)
	defer e.Close()
	c := replay(e)
	require.ErrorAs(t, c.Commit(ctx), new(*consumer.OffsetRegressionError))
	require.EqualValues(t, 9, board(e).Position())

	require.NoError(t, e.SetOffsets(ctx, "board", map[stream.Partition]int64{{Topic: "flights"}: 3}))
	require.EqualValues(t, 3, board(e).Position(), "control: without the regression check")

	require.NoError(t, c.SeekTo(1000))
	require.Empty(t, lab.Must(c.Fetch(ctx, 1)), "a position past the end has no records yet")
}

// slowProduce is a transport on which every Produce takes a second.
type slowProduce struct{ stream.Transport }

func (s slowProduce) Produce(
	ctx context.Context, p stream.Partition, acks stream.Acks, records []record.Record,
) (stream.Appended, error) {
	time.Sleep(time.Second)
	return s.Transport.Produce(ctx, p, acks, records)
}

func TestL06_TheNextBatchFollowsTheAcknowledgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // a fake clock
		e := newEngine(0)
		defer e.Close()
		client := stream.New(slowProduce{e.Transport()})
		defer client.Close()
		p := lab.Must(client.Producer(ctx, "flights", stream.ProducerOptions{Linger: time.Minute}))

		start := time.Now()
		first := lab.Must(p.SendAsync(ctx, record.Record{}))
		time.Sleep(time.Minute + time.Second/2) // the first batch is now in flight
		second := lab.Must(p.SendAsync(ctx, record.Record{}))

		lab.Must(first.Wait(ctx))
		require.Equal(t, time.Minute+time.Second, time.Since(start), "control: it lingers")
		lab.Must(second.Wait(ctx))
		require.Equal(t, time.Minute+2*time.Second, time.Since(start))
	})
}
