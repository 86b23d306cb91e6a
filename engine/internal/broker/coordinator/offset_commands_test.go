package coordinator_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"logbook/engine/group"
	"logbook/engine/internal/broker/coordinator"
)

func (s *story) commit(c *command) {
	c.sendToCoordinator(c.args[0]).CommitClassic(c.args[0], s.identity(c), c.notedOffsets(), c.done)
}

// notedOffsets returns the command's offsets, with as many bytes of metadata as it asks for.
func (c *command) notedOffsets() map[partition]coordinator.OffsetAndMetadata {
	size := c.number(c.option("metadata", "0"))
	note := coordinator.OffsetMetadata{Metadata: strings.Repeat("x", size)}
	offsets := map[partition]coordinator.OffsetAndMetadata{}
	for p, offset := range c.offsets {
		offsets[p] = coordinator.OffsetAndMetadata{Offset: offset, Note: note}
	}
	return offsets
}

// leaderEpochs returns the leader epoch at which the client says that it read each partition.
func (c *command) leaderEpochs() map[partition]int32 {
	epochs := map[partition]int32{}
	if word, ok := c.options["read-in-epoch"]; ok {
		for p := range c.offsets {
			epochs[p] = int32(c.number(word))
		}
	}
	return epochs
}

func (s *story) setOffsets(c *command) {
	name := c.args[0]
	b := c.sendToCoordinator(name)
	if c.has("share") {
		b.SetShared(name, c.offsets, c.done)
		return
	}
	b.SetOffsets(name, c.offsets, c.leaderEpochs(), c.has("backward"), c.done)
}

func (s *story) fetch(c *command) {
	name := c.args[0]
	b := c.sendToCoordinator(name)
	respond := func(offsets map[partition]int64, err error) {
		c.respond(err, "%s", describePartitions(offsets, func(n int64) string { return fmt.Sprint(n) }))
	}

	if c.has("stable") {
		b.StableOffsets(name, c.partitions(), respond)
		return
	}
	b.Committed(name, int32(c.number(c.option("seen-epoch", "0"))), respond)
}

func (s *story) deleteOffsets(c *command) {
	isSubscribed := func(members []group.ClassicMember, topic string) bool {
		return slices.ContainsFunc(members, func(m group.ClassicMember) bool {
			return bytes.Contains(m.Metadata, appendString(nil, topic))
		})
	}

	name := c.args[0]
	b := c.sendToCoordinator(name)
	b.DeleteOffsets(name, c.partitions(), isSubscribed, func(errs map[partition]error, err error) {
		c.respond(err, "%s", describePartitions(errs, func(err error) string {
			if err != nil {
				return fmt.Sprintf("(%v)", err)
			}
			return "deleted"
		}))
	})
}

func (s *story) rewind(c *command) {
	p, end := c.partition(c.args[0]), int64(c.number(c.options["to"]))
	b := c.sendTo(s.broker(1))
	if c.has("after-loss") {
		b.RewindAfterLoss([]coordinator.LogEnd{{Partition: p, End: end}}, c.done)
		return
	}
	b.RewindGroups(p, end, func(moved bool, err error) { c.respond(err, "moved: %v", moved) })
}

// shareState reads or writes a share group's delivery state, as the partition's leader does.
func (s *story) shareState(c *command) {
	q := coordinator.ShareStateRequest{Group: c.args[1], Partition: c.partition(c.args[2])}
	b := c.sendTo(s.leader(q.Partition))

	if c.args[0] == "read" {
		b.SharedState(q, func(r coordinator.ShareStateResponse, err error) {
			start := describeOffset(r.State.Offset, r.State.Note)
			c.respond(err, "version %d, start %s", r.Version, start)
		})
		return
	}

	q.Was = int64(c.number(c.options["was"]))
	q.Next = &coordinator.OffsetAndMetadata{Offset: int64(c.number(c.options["start"]))}
	q.Next.Note.Version = int64(c.number(c.options["version"]))
	q.Next.Note.Deliveries = c.options["deliveries"]
	b.SharedState(q, func(_ coordinator.ShareStateResponse, err error) { c.done(err) })
}
