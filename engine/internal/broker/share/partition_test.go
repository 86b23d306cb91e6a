package share_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/share"
)

var t0 = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func at(s int) time.Time { return t0.Add(time.Duration(s) * time.Second) }

func ack(first, last int64, o ...share.Outcome) []share.Ack {
	return []share.Ack{{First: first, Last: last, Outcomes: o}}
}

// formatAcquired formats ranges as first-last, followed by #count for a redelivery.
func formatAcquired(all []share.Acquired) string {
	var out []string
	for _, a := range all {
		s := fmt.Sprintf("%d-%d", a.First, a.Last)
		if a.Deliveries != 1 {
			s += fmt.Sprintf("#%d", a.Deliveries)
		}
		out = append(out, s)
	}
	return strings.Join(out, " ")
}

func TestRecordsGoToOneMemberEach(t *testing.T) {
	p := share.New(share.Options{Deliveries: 2}, 10)
	batches := []share.Range{{First: 8, Last: 14}, {First: 15, Last: 19}, {First: 25, Last: 29}} // 20 to 24 were compacted away
	assert.Equal(t, "10-12", formatAcquired(p.Acquire(at(0), "a", 10, batches, 3, false)))
	assert.Equal(t, "13-14", formatAcquired(p.Acquire(at(1), "b", 10, batches, 1, true)), "to the end of the batch")
	assert.Equal(t, "15-19 25-29", formatAcquired(p.Acquire(at(2), "b", 10, batches, 99, true)))
	assert.Empty(t, p.Acquire(at(3), "a", 10, batches, 99, true))

	assert.ErrorIs(t, p.Acknowledge(at(4), "a", ack(10, 13, share.Accept, share.Release, share.Reject, share.Accept)), share.ErrNotAcquired, "13 is b's")
	assert.Equal(t, int64(11), p.Start())
	assert.Equal(t, "11-11#2", formatAcquired(p.Acquire(at(5), "b", 11, batches, 99, true)))
	require.NoError(t, p.Acknowledge(at(5), "b", ack(11, 11, share.Release)))
	assert.Equal(t, int64(13), p.Start(), "offset 11 reached the delivery limit")

	require.NoError(t, p.Acknowledge(at(20), "b", ack(13, 14, share.Renew)))
	assert.Equal(t, at(32), p.Due(), "for 15 and those after it")
	assert.True(t, p.Tick(at(32)))
	assert.Equal(t, "15-19#2 25-29#2", formatAcquired(p.Acquire(at(33), "c", 13, batches, 99, true)))
	assert.True(t, p.Leave("b"))
	assert.Equal(t, "13-14", formatAcquired(p.Acquire(at(34), "c", 13, batches, 99, true)), "deliveries to a member that left do not count")
	require.NoError(t, p.Acknowledge(at(34), "c", append(ack(13, 19, share.Accept), ack(25, 29, share.Accept)...)))
	assert.Equal(t, int64(30), p.Start())
	assert.Zero(t, p.Due())
}

func TestLastAttemptIsDeliveredAlone(t *testing.T) {
	p, err := share.Restore(share.Options{}, 0, []byte("[[0,1,1],[2,3,4]]"))
	require.NoError(t, err)
	batches := []share.Range{{First: 0, Last: 2}, {First: 3, Last: 9}}
	for _, want := range []string{"0-1#2", "2-2#5", "3-3#5", "4-9"} {
		assert.Equal(t, want, formatAcquired(p.Acquire(t0, "a", 0, batches, 99, true)))
	}
}

func TestInvalidAcknowledgements(t *testing.T) {
	for name, acks := range map[string][]share.Ack{
		"twice":            append(ack(0, 5, share.Accept), ack(5, 6, share.Accept)...),
		"backwards":        ack(5, 4, share.Accept),
		"below zero":       ack(-1, 4, share.Accept),
		"no outcome":       ack(0, 4),
		"too few outcomes": ack(0, 4, share.Accept, share.Accept),
		"no such outcome":  ack(0, 4, share.Renew+1),
	} {
		p := share.New(share.Options{}, 0)
		p.Acquire(t0, "a", 0, []share.Range{{First: 0, Last: 9}}, 99, true)
		var bad *share.AckError
		assert.ErrorAs(t, p.Acknowledge(t0, "a", acks), &bad, name)
		assert.Zero(t, p.Start(), name)
	}
	p := share.New(share.Options{}, 0)
	assert.ErrorIs(t, p.Acknowledge(t0, "a", ack(0, 1<<40, share.Accept)), share.ErrNotAcquired)
}

func TestRestoreRejectsInvalidState(t *testing.T) {
	for _, text := range []string{"{", "[[4,5,1]]", "[[3,2,1]]", "[[3,5,-2]]", "[[3,5,1],[7,8,1]]"} {
		_, err := share.Restore(share.Options{}, 3, []byte(text))
		assert.Error(t, err, text)
	}
}

// Random operations, including save and restore, are compared with a per-record model. No record may be skipped or
// held by two members, and delivery counts must match.
func TestAgainstPerRecordModel(t *testing.T) {
	type cell struct {
		n      int
		done   bool
		member string
		until  time.Time
	}
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		opt := share.Options{Lock: 20 * time.Second, Deliveries: 1 + r.IntN(4), Window: int64(5 + r.IntN(60))}
		const size = 200
		var batches []share.Range
		exists := map[int64]bool{}
		for o := int64(0); o < size; {
			b := share.Range{First: o, Last: min(size, o+1+int64(r.IntN(20))) - 1}
			for i := b.First; i <= b.Last; i++ {
				exists[i] = true
			}
			batches = append(batches, b)
			o = b.Last + 1
			if r.IntN(4) == 0 {
				o += int64(r.IntN(10))
			}
		}
		p, model := share.New(opt, 0), make([]cell, size)
		release := func(c *cell) { c.member, c.done = "", c.done || c.n >= opt.Deliveries }
		for step := range 150 {
			now, member := at(step), string(rune('a'+r.IntN(3)))
			for i := range model {
				if c := &model[i]; c.member != "" && !now.Before(c.until) {
					release(c)
				}
			}
			p.Tick(now)
			switch r.IntN(6) {
			case 0, 1, 2:
				from, room := p.Next()
				limit := int64(1 + r.IntN(30))
				got := p.Acquire(now, member, from, batches, limit, r.IntN(2) == 0)
				for _, a := range got {
					for o := a.First; o <= a.Last; o++ {
						c := &model[o]
						require.True(t, exists[o] && c.member == "" && !c.done, "seed %d, step %d: %d was given to %s", seed, step, o, member)
						c.member, c.until = member, now.Add(opt.Lock)
						c.n++
						require.Equal(t, c.n, a.Deliveries, "seed %d, step %d: offset %d", seed, step, o)
					}
				}
				require.True(t, len(got) > 0 || !room || from >= size || !exists[from], "seed %d, step %d: nothing was given from %d on", seed, step, from)
			case 3, 4:
				first := int64(r.IntN(size))
				last := min(size-1, first+int64(r.IntN(12)))
				outcomes := make([]share.Outcome, last-first+1)
				mine := true
				for i := range outcomes {
					outcomes[i] = share.Outcome(1 + r.IntN(4))
					c := model[first+int64(i)]
					mine = mine && (c.member == member || first+int64(i) < p.Start())
				}
				err := p.Acknowledge(now, member, ack(first, last, outcomes...))
				require.Equal(t, mine, err == nil, "seed %d, step %d: %v", seed, step, err)
				for i, o := range outcomes {
					if c := &model[first+int64(i)]; c.member == member {
						switch o {
						case share.Renew:
							c.until = now.Add(opt.Lock)
						case share.Release:
							release(c)
						default:
							c.member, c.done = "", true
						}
					}
				}
			case 5:
				p.Leave(member)
				for i := range model {
					if c := &model[i]; c.member == member {
						c.member = ""
						c.n--
					}
				}
				if r.IntN(4) == 0 {
					text, err := p.MarshalText()
					require.NoError(t, err)
					p, err = share.Restore(opt, p.Start(), text)
					require.NoError(t, err)
					for i := range model {
						model[i].member = ""
					}
				}
			}
			first := slices.IndexFunc(model, func(c cell) bool { return !c.done && c.n > 0 })
			if first >= 0 {
				require.LessOrEqual(t, p.Start(), int64(first), "seed %d, step %d: it was skipped", seed, step)
			}
			for o := range p.Start() {
				require.True(t, model[o].done || !exists[o], "seed %d, step %d: offset %d was skipped", seed, step, o)
			}
		}
	}
}
