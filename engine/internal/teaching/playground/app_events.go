package playground

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/internal/teaching/simclient"
	"logbook/engine/lab/stage"
)

// narrate turns a client's event into a line of the event log and a message in the picture.
func (a *app) narrate(e simclient.Event) {
	m := animation.ClientMessage{Client: producer, Broker: int(e.Broker)}
	if len(e.Records) > 0 {
		m.Partition = &e.Records[0].Partition.ID
	}
	if e.Consumer == 0 {
		a.narrateProducer(e, &m)
	} else {
		m.Client = fmt.Sprint("consumer-", e.Consumer)
		a.narrateConsumer(e, &m)
	}
	if m.Class != "" {
		a.s.logClientMessage(m)
	}
}

func (a *app) narrateProducer(e simclient.Event, m *animation.ClientMessage) {
	r := e.Records[0]
	order := &a.orders[strings.Index(valueNames, r.Value)]
	switch e.Kind {
	case simclient.Sent:
		order.Attempts++
		m.Request, m.Class, m.Text = true, "produce", r.Value
		if order.Attempts > 1 {
			m.Text += " (retry)"
		}
	case simclient.Acknowledged:
		order.State, order.Acknowledged, order.Error = acknowledged, true, ""
		m.Class, m.Text = "ack", "ack "+r.Value
		a.s.logEvent("acknowledged", "Broker %d acknowledges %s at offset %d of partition %d", e.Broker, r.Value, r.Offset, r.Partition.ID)
	case simclient.AckDropped:
		m.Class, m.Text, m.Fate = "ack", "ack "+r.Value, "dropped"
		a.s.logEvent("fault", "Broker %d has stored %s, but its acknowledgment is lost", e.Broker, r.Value)
	case simclient.SendFailed:
		name := errorName(e.Err)
		if name != order.Error {
			a.s.logEvent("doubt", "The producer gets %s for %s, and will retry: %s", name, r.Value, errorMeanings[name])
		}
		order.Error, m.Class, m.Text = name, "error", name
	}
}

func (a *app) narrateConsumer(e simclient.Event, m *animation.ClientMessage) {
	switch e.Kind {
	case simclient.JoinSent:
		m.Request, m.Class, m.Text = true, "group", "join"
	case simclient.LeaveSent:
		m.Request, m.Class, m.Text = true, "group", "leave"
	case simclient.Assigned:
		a.s.logEvent("group", "Consumer %d is assigned %s", e.Consumer, describeOffsets(e.Partitions, e.Offsets))
	case simclient.Fetched:
		a.extendLog(e.Records)
		m.Class, m.Text = "read", strings.Join(valuesOf(e.Records), " ")
	case simclient.Processed:
		a.bill(e.Consumer, e.Records[0])
	case simclient.CommitSent:
		var offsets []string
		for _, p := range sortedPartitions(e.Offsets) {
			offsets = append(offsets, strconv.FormatInt(e.Offsets[p], 10))
		}
		m.Request, m.Class, m.Text = true, "commit", "commit "+strings.Join(offsets, ", ")
	case simclient.Committed:
		a.s.logEvent("group", "Consumer %d commits %s", e.Consumer, describeOffsets(sortedPartitions(e.Offsets), e.Offsets))
	case simclient.CommitFailed:
		m.Class, m.Text = "error", errorName(e.Err)
		a.s.logEvent("doubt", "Consumer %d's commit is rejected with %s: %s", e.Consumer, m.Text, errorMeanings[m.Text])
	case simclient.Overran:
		for _, r := range e.Records {
			a.entryOf(r).overran = true
		}
		a.s.logEvent("doubt", "Consumer %d has not polled for %v (max.poll.interval.ms), so it leaves the group", e.Consumer, a.s.rule.group.MaxPollInterval)
	}
}

func sortedPartitions(offsets map[stage.Partition]int64) []stage.Partition {
	return slices.SortedFunc(maps.Keys(offsets), stage.Partition.Compare)
}

func describeOffsets(partitions []stage.Partition, offsets map[stage.Partition]int64) string {
	if len(partitions) == 0 {
		return "no partition"
	}
	var parts []string
	for _, p := range partitions {
		parts = append(parts, fmt.Sprintf("partition %d at offset %d", p.ID, offsets[p]))
	}
	return listWords(parts)
}
