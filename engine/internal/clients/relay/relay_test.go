//go:build linux || darwin

package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/failure"
	"logbook/engine/internal/clients/sink"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/vfs"
)

const (
	patience   = 10 * time.Second
	lineBytes  = len("00\n")
	topicSize  = 50
	endlessRun = -1
)

var partition = stream.Partition{Topic: "t"}

// rig is a relay that prints offsets to a pipe.
type rig struct {
	Relay
	t        *testing.T
	log      *refusingLog
	reader   *os.File
	warnings []error
	stop     func()
	done     chan error
}

// refusingLog fails the next commits with the errors in its channel.
type refusingLog struct {
	stream.Transport
	refusals chan error
}

func (l *refusingLog) Commit(
	ctx context.Context, group string, by stream.Membership, at stream.Positions,
) error {
	select {
	case err := <-l.refusals:
		return err
	default:
		return l.Transport.Commit(ctx, group, by, at)
	}
}

// newRig returns a relay whose last record is the one at an offset.
func newRig(t *testing.T, last int64) *rig {
	e, err := engine.Open("data", engine.Options{FS: vfs.NewMem()})
	require.NoError(t, err)
	t.Cleanup(func() { e.Close() })
	topic, err := e.CreateTopic(t.Context(), "t", 1, nil)
	require.NoError(t, err)
	_, err = topic.AppendTo(t.Context(), 0, make([]record.Record, topicSize)...)
	require.NoError(t, err)

	r := &rig{t: t, log: &refusingLog{e.Transport(), make(chan error, 1)}, done: make(chan error, 1)}
	r.Member, err = stream.New(r.log).JoinGroup(t.Context(), "g", stream.MemberOptions{Topics: []string{"t"}})
	require.NoError(t, err)
	t.Cleanup(func() { r.Member.Close() })

	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() {
		reader.Close()
		writer.Close()
	})

	r.reader, r.Out, r.Patience = reader, sink.New(writer, writer), patience
	r.Warn = func(err error) { r.warnings = append(r.warnings, err) }
	r.Print = func(d stream.Delivered) (bool, error) {
		_, err := fmt.Fprintf(r.Out, "%02d\n", d.Offset)
		return d.Offset != last, err
	}
	return r
}

func (r *rig) start() *rig {
	var ctx context.Context
	ctx, r.stop = context.WithCancel(r.t.Context())
	go func() { r.done <- r.Run(ctx) }()
	time.Sleep(time.Second)
	return r
}

// read takes bytes from the pipe, and gives the relay a second to notice.
func (r *rig) read(bytes int) {
	_, err := io.ReadFull(r.reader, make([]byte, bytes))
	require.NoError(r.t, err)
	time.Sleep(time.Second)
}

func (r *rig) committed() int {
	offsets, err := r.log.Committed(r.t.Context(), "g")
	require.NoError(r.t, err)
	return int(offsets[partition])
}

func TestCommitFollowsTheReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, endlessRun).start()
		assert.Zero(t, r.committed())

		r.read(5*lineBytes - 1)
		assert.Equal(t, 4, r.committed(), "a part of a record does not count")

		time.Sleep(2 * patience) // which applies only at the end
		r.log.refusals <- &failure.Error{Code: failure.Rejoin}
		r.read((topicSize-5)*lineBytes + 1)
		assert.Equal(t, topicSize, r.committed(), "the commit is repeated after a rebalance")

		r.stop()
		assert.ErrorIs(t, <-r.done, context.Canceled)
		assert.Empty(t, r.warnings)
	})
}

func TestEndWaitsForASlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 9).start()
		for range 10 * lineBytes {
			time.Sleep(patience / 2)
			require.Empty(t, r.done)
			r.read(1)
		}
		assert.NoError(t, <-r.done)
		assert.Equal(t, 10, r.committed())
	})
}

func TestEndWaitsLongerForAReaderThatHasStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy, absent := newRig(t, 9).start(), newRig(t, 9).start()
		busy.read(lineBytes)
		time.Sleep(3 * time.Minute)

		require.Len(t, absent.done, 1)
		assert.ErrorIs(t, <-absent.done, ErrUnread)
		assert.Zero(t, absent.committed())

		busy.read(9 * lineBytes)
		assert.NoError(t, <-busy.done)
		assert.Equal(t, 10, busy.committed())
	})
}

func TestUnreadRecordsStayUncommitted(t *testing.T) {
	leave := func(r *rig) { r.reader.Close() }
	stop := func(r *rig) { r.stop() }

	for name, c := range map[string]struct {
		last     int64
		then     func(*rig)
		want     error
		warnings []error
	}{
		"the reader leaves":            {endlessRun, leave, sink.ErrNoReader, nil},
		"the reader leaves at the end": {9, leave, sink.ErrNoReader, nil},
		"the reader stalls at the end": {9, func(*rig) {}, ErrUnread, nil},
		"a stop":                       {endlessRun, stop, context.Canceled, []error{ErrUnread}},
		"a stop at the end":            {9, stop, context.Canceled, []error{ErrUnread}},
		"Ctrl-C":                       {endlessRun, func(r *rig) { stop(r); leave(r) }, context.Canceled, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, c.last).start()
				r.read(5 * lineBytes)
				c.then(r)

				assert.ErrorIs(t, <-r.done, c.want)
				assert.Equal(t, c.warnings, r.warnings)
				assert.Equal(t, 5, r.committed())
			})
		})
	}
}

func TestCommitEndsBeforeARecordThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, endlessRun)
		printOffset, errDecode := r.Print, errors.New("cannot decode")
		r.Print = func(d stream.Delivered) (bool, error) {
			switch {
			case d.Offset == 20:
				return false, errDecode
			case d.Offset%10 != 5:
				return true, nil // filtered out
			}
			return printOffset(d)
		}

		r.start()
		assert.Equal(t, 5, r.committed())
		r.read(2 * lineBytes)
		assert.ErrorIs(t, <-r.done, errDecode)
		assert.Equal(t, 20, r.committed())
	})
}

func TestFailedCommitEndsTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, endlessRun).start()
		r.log.refusals <- &failure.Error{Code: failure.Unauthorized}
		r.read(lineBytes)
		assert.ErrorIs(t, <-r.done, failure.Unauthorized)
		assert.Zero(t, r.committed())
	})
}

// Records that closely follow a commit share an fsync, and must not wait for further ones.
func TestFileOutputIsCommittedWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, endlessRun)
		f, err := os.Create(filepath.Join(t.TempDir(), "out"))
		require.NoError(t, err)
		defer f.Close()
		r.Out = sink.New(f, f)
		r.start()

		for range 3 {
			_, err := r.log.Produce(t.Context(), partition, stream.AcksDefault, make([]record.Record, 1))
			require.NoError(t, err)
			time.Sleep(pollInterval / 10)
		}
		assert.Equal(t, topicSize+1, r.committed())
		time.Sleep(2 * pollInterval)
		assert.Equal(t, topicSize+3, r.committed())

		r.stop()
		assert.ErrorIs(t, <-r.done, context.Canceled)
	})
}
