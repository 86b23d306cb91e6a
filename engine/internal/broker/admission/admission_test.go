package admission_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/admission"
)

func TestTakeWaitsForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := admission.NewMemory(100)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.NoError(t, m.Take(ctx, 60, 0))
		assert.Equal(t, int64(40), m.TryTake(70), "acquires only the free bytes")
		assert.Zero(t, m.TryTake(1))
		took := make(chan error, 2)
		go func() { took <- m.Take(ctx, 50, 0) }()
		synctest.Wait()
		m.Give(40)
		synctest.Wait()
		assert.Empty(t, took, "not enough yet")
		m.Give(60)
		require.NoError(t, <-took)
		m.Use(80)
		assert.Equal(t, int64(-30), m.Free())
		require.ErrorIs(t, m.Take(ctx, 1, 0), context.DeadlineExceeded)
		began := time.Now()
		require.ErrorIs(t, m.Take(t.Context(), 1, 3*time.Second), admission.ErrBusy)
		assert.Equal(t, 3*time.Second, time.Since(began))
		var much *admission.TooMuchError
		require.ErrorAs(t, m.Take(ctx, 101, 0), &much, "the request exceeds the whole budget")
		m.Give(130)
		assert.Equal(t, int64(100), m.Free())
	})
}

func TestReserverCountsUnits(t *testing.T) {
	m := admission.NewMemory(100)
	reserve, release := m.Reserver(3)
	assert.Equal(t, int64(10), reserve(10))
	assert.Equal(t, int64(23), reserve(50), "limited by the free memory")
	assert.Equal(t, int64(1), m.Free())
	assert.Zero(t, reserve(1))
	release(-2)
	release(35)
	assert.Equal(t, int64(100), m.Free())
}

// A client that announces a large request but sends no data is charged only for a small initial buffer.
func TestReadAcquiresMemoryAsDataArrives(t *testing.T) {
	m := admission.NewMemory(64 << 20)
	want := bytes.Repeat([]byte("0123456789abcdef"), 200<<10)
	body, held, err := m.Read(t.Context(), iotest.HalfReader(bytes.NewReader(want)), int64(len(want)), 0)
	require.NoError(t, err)
	assert.True(t, bytes.Equal(want, body))
	assert.Equal(t, int64(len(want)), held)
	m.Give(held)
	for _, sent := range []int{0, 1, 64<<10 - 1} {
		_, held, err = m.Read(t.Context(), bytes.NewReader(want[:sent]), 32<<20, 0)
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
		assert.Equal(t, int64(64<<10), held, "%d bytes sent", sent)
		m.Give(held)
	}
	_, held, err = m.Read(t.Context(), bytes.NewReader(want), 65<<20, 0)
	var much *admission.TooMuchError
	require.ErrorAs(t, err, &much)
	assert.Zero(t, held)
	assert.Equal(t, int64(64<<20), m.Free())
	_, held, err = m.Read(t.Context(), iotest.ErrReader(errors.New("reset")), 10, 0)
	require.ErrorContains(t, err, "reset")
	m.Give(held)
}

func TestEvictionOrder(t *testing.T) {
	now := time.Unix(0, 0)
	p := admission.NewConnLimiter(6, func() time.Time { now = now.Add(time.Second); return now })
	var out []string
	enter := func(address, name string) *admission.Slot {
		return p.Enter(address, func() { out = append(out, name) })
	}
	peer := enter("10.0.0.9", "peer")
	peer.Keep()
	first := enter("10.0.0.1", "first")
	enter("10.0.0.2", "other")
	for i := range 3 {
		enter("10.0.0.1", fmt.Sprint("more ", i))
	}
	first.Begin()
	require.NotNil(t, enter("10.0.0.3", "newcomer"))
	assert.Equal(t, []string{"more 0"}, out, "the longest idle connection of the address with the most")
	first.End()
	require.NotNil(t, enter("10.0.0.4", "next"))
	assert.Equal(t, []string{"more 0", "more 1"}, out, "the first connection was active more recently")
	assert.Equal(t, 6, p.Taken())
	first.Leave()
	first.Leave()
	assert.Equal(t, 5, p.Taken())

	full := admission.NewConnLimiter(4, time.Now)
	told := 0
	full.OnLimit(func() { told++ })
	for _, address := range []string{"a", "b", "a", "b"} {
		full.Enter(address, nil).Begin()
	}
	assert.Nil(t, full.Enter("c", nil), "all are busy, and no address holds more than half")
	assert.Equal(t, 1, told)
	greedy := admission.NewConnLimiter(4, time.Now)
	greedy.OnLimit(func() { told++ })
	evicted := 0
	for range 3 {
		greedy.Enter("a", func() { evicted++ }).Begin()
	}
	greedy.Enter("b", func() { t.Error("evicted the only connection of b") }).Begin()
	require.NotNil(t, greedy.Enter("c", nil))
	assert.Equal(t, 1, evicted, "a busy connection is evicted if its address holds more than half")
	assert.Equal(t, 2, told)
}

// Relieve evicts the stalled connection that holds the most memory, but only after the stall timeout. It never evicts
// a connection that is making progress or is exempt from eviction.
func TestRelieveEvictsStalledConnections(t *testing.T) {
	now := time.Unix(0, 0)
	places := admission.NewConnLimiter(10, func() time.Time { return now })
	var ended []string
	enter := func(name string) *admission.Slot {
		return places.Enter(name, func() { ended = append(ended, name) })
	}
	idle, small, large, moving, peer := enter("idle"), enter("small"), enter("large"), enter("moving"), enter("peer")
	_ = idle
	peer.Keep()
	peer.Hold(admission.Out, 1<<40)
	small.Hold(admission.In, 10)
	large.Hold(admission.Out, 1000)
	moving.Hold(admission.Out, 1<<30)
	now = now.Add(499 * time.Millisecond)
	assert.False(t, places.EvictStalled())
	_, err := moving.Writer(io.Discard).Write(make([]byte, 1<<20))
	require.NoError(t, err)
	now = now.Add(time.Millisecond)
	assert.True(t, places.EvictStalled())
	assert.True(t, places.EvictStalled())
	assert.False(t, places.EvictStalled())
	assert.Equal(t, []string{"large", "small"}, ended)

	// Release this connection's memory, so that it cannot be evicted in the next step.
	moving.Hold(admission.Out, 0)
	// Of two connections that stall while sending a request, the one that has sent more bytes is evicted.
	slow, fast := enter("slow"), enter("fast")
	slow.Hold(admission.In, 1)
	fast.Hold(admission.In, 1)
	_, err = io.Copy(io.Discard, slow.Reader(strings.NewReader(strings.Repeat("x", 5000))))
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, fast.Reader(strings.NewReader("x")))
	require.NoError(t, err)
	now = now.Add(time.Second)
	assert.True(t, places.EvictStalled())
	fast.Hold(admission.In, 0)
	assert.False(t, places.EvictStalled())
	assert.Equal(t, []string{"large", "small", "slow"}, ended)

	// When a request has to wait for memory, the budget calls its Relief callback, which can free some.
	pool := admission.NewMemory(100)
	pool.OnPressure(func() { pool.Give(60) })
	require.NoError(t, pool.Take(t.Context(), 60, 0))
	require.NoError(t, pool.Take(t.Context(), 60, time.Minute))
}

// Other brokers and one admin client can connect even if busy clients occupy every regular connection slot.
func TestReservedSlots(t *testing.T) {
	places := admission.NewConnLimiter(4, time.Now)
	places.Reserve(2)
	for i := range 4 {
		places.Enter(fmt.Sprint("client ", i), func() { t.Error("evicted a busy connection") }).Begin()
	}
	peer := places.Enter("a broker", nil)
	require.NotNil(t, peer)
	assert.True(t, peer.Spare(), "the peer has yet to authenticate")
	peer.Keep()
	operator := places.Enter("localhost", nil)
	require.NotNil(t, operator)
	assert.True(t, operator.Spare())
	assert.True(t, operator.ClaimAdminSlot())
	assert.Nil(t, places.Enter("anybody", nil))
	peer.Leave()
	another := places.Enter("localhost", nil)
	require.NotNil(t, another)
	assert.False(t, another.ClaimAdminSlot(), "the operator slot is taken")
	operator.Leave()
	assert.True(t, another.ClaimAdminSlot())
	assert.True(t, another.Spare())
}

func TestReservedSlotBecomesRegularWhenOneIsFree(t *testing.T) {
	places := admission.NewConnLimiter(2, time.Now)
	places.Reserve(1)
	first := places.Enter("a", nil)
	first.Begin()
	places.Enter("b", nil).Begin()
	third := places.Enter("c", nil)
	assert.True(t, third.Spare())
	first.Leave()
	assert.False(t, third.Spare())
}
