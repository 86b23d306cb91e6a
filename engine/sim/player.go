package sim

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"logbook/engine/internal/teaching/animation"
)

// Page returns a self-contained HTML page that plays the recorded run as an animation.
func (f Film) Page() string { return animation.FilmPage(f.Title, f.compact()) }

// compact is a smaller encoding of a recorded run, for embedding in a web page. Each message is a row of numbers, and
// repeated strings are stored once.
type compact struct {
	Film
	Texts []string `json:"texts"`
	// Messages has one row per network message. The columns are send time, arrival time, sender, receiver, kind,
	// partition, text and fields. A string is stored as its index in Texts.
	Messages [][8]int64 `json:"messages"`
}

func (f Film) compact() compact {
	c := compact{Film: f, Messages: [][8]int64{}}
	known := map[string]int64{}
	text := func(s string) int64 {
		i, ok := known[s]
		if !ok {
			i = int64(len(c.Texts))
			known[s] = i
			c.Texts = append(c.Texts, s)
		}
		return i
	}
	for _, m := range f.Messages {
		c.Messages = append(c.Messages, [8]int64{m.At, m.Arrived, int64(m.From), int64(m.To), text(m.Kind), int64(m.Partition), text(m.Text), text(m.Fields)})
	}
	return c
}

// ShiViz returns the recorded run as a log with vector clocks for the ShiViz visualizer. Parse it there with
//
//	(?<host>\S*) (?<clock>{.*})\n(?<event>.*)
//
// It omits heartbeats, fetch requests and empty fetch responses.
func (f Film) ShiViz() string {
	type moment struct {
		at      int64
		broker  int
		text    string
		message int // index of the message sent or received, or -1 for a local event
		arrives bool
	}
	var all []moment
	for _, e := range f.Events {
		if e.Broker > 0 {
			all = append(all, moment{e.At, e.Broker, e.Text, -1, false})
		}
	}
	for i, m := range f.Messages {
		if m.Kind == "heartbeat" || m.Kind == "fetch" && m.Text != "diverging" && m.Text != "refused" {
			continue
		}
		all = append(all, moment{m.At, m.From, "sends " + m.Text, i, false})
		if m.Arrived >= 0 {
			all = append(all, moment{m.Arrived, m.To, "receives " + m.Text, i, true})
		}
	}
	slices.SortStableFunc(all, func(a, b moment) int {
		switch {
		case a.at != b.at:
			return int(a.at - b.at)
		case a.arrives == b.arrives:
			return 0
		case a.arrives:
			return 1
		}
		return -1
	})
	clocks := make([][]int, f.Brokers+1)
	for id := range clocks {
		clocks[id] = make([]int, f.Brokers+1)
	}
	carried := map[int][]int{}
	var b strings.Builder
	for _, x := range all {
		mine := clocks[x.broker]
		if x.arrives {
			for id, n := range carried[x.message] {
				mine[id] = max(mine[id], n)
			}
		}
		mine[x.broker]++
		if x.message >= 0 && !x.arrives {
			carried[x.message] = slices.Clone(mine)
		}
		clock := map[string]int{}
		for id, n := range mine {
			if n > 0 {
				clock[fmt.Sprint("broker-", id)] = n
			}
		}
		said, err := json.Marshal(clock)
		if err != nil {
			panic(err) // marshaling a map of integers cannot fail
		}
		fmt.Fprintf(&b, "broker-%d %s\n%s\n", x.broker, said, strings.ReplaceAll(x.text, "\n", " "))
	}
	return b.String()
}
