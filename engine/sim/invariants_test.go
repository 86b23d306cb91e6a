package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/topic"
)

// The checker detects each kind of violation in a small made-up history. Violations that need running brokers, such as
// lost records and corrupt logs, are covered by TestCounterexamples.
func TestCheckerReportsViolations(t *testing.T) {
	p := parts[0]
	for name, c := range map[string]struct {
		want string
		fn   func(w *world, c *checker)
	}{
		"two leaders": {"two leaders in one epoch: brokers 1 and 2 in epoch 5", func(_ *world, c *checker) {
			c.checkLeader(p, 1, 5)
			c.checkLeader(p, 1, 5)
			c.checkLeader(p, 2, 5)
		}},
		"offset assigned twice": {"offset given twice: 0 of", func(_ *world, c *checker) {
			c.acknowledge(&write{value: "a", p: p}, 0)
			c.acknowledge(&write{value: "b", p: p}, 0)
		}},
		"phantom record": {"never written: broker 1 serves", func(w *world, c *checker) {
			c.read(0, 1, p, 0, "ghost", w.now)
		}},
		"record of another partition": {"never written: broker 1 serves", func(w *world, c *checker) {
			c.recordCall(&write{value: "a", p: parts[1]})
			c.read(0, 1, p, 0, "a", w.now)
		}},
		"inconsistent reads": {"read differently: offset 0 of", func(w *world, c *checker) {
			c.recordCall(&write{value: "a", p: p})
			c.recordCall(&write{value: "b", p: p})
			c.read(0, 1, p, 0, "a", w.now)
			c.read(1, 2, p, 0, "b", w.now)
		}},
		"duplicate record": {"read twice: a at 0 and at 1", func(w *world, c *checker) {
			c.recordCall(&write{value: "a", p: p})
			c.read(0, 1, p, 0, "a", w.now)
			c.read(0, 1, p, 1, "a", w.now)
		}},
		"two owners": {"two owners: m1 and m2", func(_ *world, c *checker) {
			c.checkOwner(3, p, "m1")
			c.checkOwner(4, p, "m2")
			c.checkOwner(3, p, "m2")
		}},
		"a commit forgotten": {"commit lost: ", func(_ *world, c *checker) {
			c.checkCommit(1, 1, map[topic.Partition]int64{p: 5})
			c.checkResume(p, 6)
			c.checkResume(p, 4)
		}},
		"a zombie's commit": {"stale commit: a commit of generation 1", func(_ *world, c *checker) {
			c.checkCommit(1, 2, map[topic.Partition]int64{p: 5})
		}},
		"a commit that goes back": {"commit went back: ", func(_ *world, c *checker) {
			c.checkCommit(1, 1, map[topic.Partition]int64{p: 5})
			c.checkCommit(1, 1, map[topic.Partition]int64{p: 4})
		}},
		"stalled group": {"group stuck: ", func(w *world, c *checker) {
			c.lastCommitAt = w.now
			for _, h := range c.parts {
				h.latest = w.now.Add(time.Minute)
			}
			w.now = w.now.Add(time.Minute)
			c.checkFinal()
		}},
		"stalled partition": {"stuck: the last write to", func(w *world, c *checker) {
			c.lastCommitAt = w.now.Add(time.Minute)
			w.now = w.now.Add(time.Minute)
			for q, h := range c.parts {
				h.latest = w.now
				if q == p {
					h.latest = w.zero
				}
			}
			c.checkFinal()
		}},
		"not linearizable": {"not linearizable: ", func(w *world, c *checker) {
			b := &write{value: "b", p: p, call: w.now}
			c.recordCall(b)
			w.now = w.now.Add(time.Second)
			c.acknowledge(b, 1) // this write gets offset 1 and a strictly later write gets offset 0, which violates linearizability
			a := &write{value: "a", p: p, call: w.now.Add(time.Second)}
			c.recordCall(a)
			w.now = a.call.Add(time.Second)
			c.acknowledge(a, 0)
			c.parts[p].Linearize(map[int64]string{0: "a", 1: "b"})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := &world{zero: time.Unix(0, 0), now: time.Unix(0, 0)}
			w.draw = newDrawing(w)
			checks := newChecker(w)
			c.fn(w, checks)
			require.NotEmpty(t, checks.found, "no violation was reported")
			assert.Contains(t, checks.found[0], c.want)
		})
	}
}

func TestCheckerAcceptsValidHistory(t *testing.T) {
	p := parts[0]
	w := &world{zero: time.Unix(0, 0), now: time.Unix(0, 0)}
	w.draw = newDrawing(w)
	c := newChecker(w)
	for i, value := range []string{"a", "b", "c"} {
		x := &write{value: value, p: p, call: w.now}
		c.recordCall(x)
		w.now = w.now.Add(time.Second)
		c.acknowledge(x, int64(i))
		c.read(0, 1, p, int64(i), value, w.now)
	}
	c.checkLeader(p, 1, 1)
	c.checkLeader(p, 2, 2)
	c.recordGeneration(2)
	c.checkOwner(2, p, "m")
	c.checkCommit(2, 2, map[topic.Partition]int64{p: 3})
	c.checkResume(p, 3)
	c.parts[p].Linearize(map[int64]string{0: "a", 1: "b", 2: "c"})
	assert.Empty(t, c.found)
}
