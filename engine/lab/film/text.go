package film

import (
	"fmt"
	"slices"
	"strings"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/sim"
)

// filmText returns the text version of a simulator run's animation.
func filmText(f sim.Film) string {
	var events []animation.Event
	for _, e := range f.Events {
		events = append(events, animation.Event{At: float64(e.At) / 1000, Text: e.Text})
	}

	var text strings.Builder
	text.WriteString(formatEvents(f.Title, events))
	for partition, name := range f.Partitions {
		text.WriteString(formatReplicas(name+" at the end", finalReplicas(f, partition)))
	}
	return text.String()
}

// finalReplicas applies a run's changes to the replicas of a partition, as the player does.
func finalReplicas(f sim.Film, partition int) []animation.Broker {
	brokers := make([]animation.Broker, f.Brokers)
	epochs := map[string]int32{} // a record has the epoch of the first replica that stores it
	for _, change := range f.Replicas {
		if change.Partition != partition {
			continue
		}

		b := &brokers[change.Broker-1]
		b.Replica, b.Role, b.Epoch = true, change.Role, change.Epoch
		b.ISR, b.HighWatermark = change.InSync, int(change.HW)
		b.Log = b.Log[:min(change.Keep, len(b.Log))]
		for _, value := range change.More {
			if _, known := epochs[value]; !known {
				epochs[value] = change.Epoch
			}
			b.Log = append(b.Log, animation.Record{Value: value, Epoch: epochs[value]})
		}
	}

	for _, change := range f.Processes {
		brokers[change.Broker-1].Down = ""
		if !change.Up {
			brokers[change.Broker-1].Down = "crashed"
		}
	}
	return brokers
}

func formatEvents(title string, events []animation.Event) string {
	var text strings.Builder
	text.WriteString(title)
	for _, e := range events {
		fmt.Fprintf(&text, "\n%7.3f s  %s", e.At/1000, e.Text)
	}
	return text.String()
}

func formatReplicas(heading string, brokers []animation.Broker) string {
	var text strings.Builder
	text.WriteString("\n" + heading + ":")
	for i, b := range brokers {
		if !b.Replica {
			continue
		}

		state := []string{b.Down}
		if b.Down == "" {
			state = []string{
				fmt.Sprintf("%s in epoch %d", b.Role, b.Epoch),
				fmt.Sprint("ISR ", b.ISR),
				fmt.Sprint("high watermark ", b.HighWatermark),
			}
		}
		fmt.Fprintf(&text, "\n  broker %d  %s", i+1, strings.Join(slices.Concat(state, b.Faults), ", "))
		for _, r := range b.Log {
			fmt.Fprintf(&text, "  %s (epoch %d)", r.Value, r.Epoch)
		}
	}
	return text.String()
}
