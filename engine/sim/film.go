package sim

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"logbook/engine/controller"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
	"logbook/engine/topic"
)

// Film is a recording of a simulation run, for playback as an animation. It lists state changes, messages and events
// in time order. Times are in microseconds since fault injection began.
type Film struct {
	Title      string        `json:"title"`
	Schedule   Schedule      `json:"schedule"`
	Brokers    int           `json:"brokers"`
	Partitions []string      `json:"partitions"`
	End        int64         `json:"end"`
	Processes  []FilmProcess `json:"processes"` // changes to the state of broker processes, in time order
	Replicas   []FilmReplica `json:"replicas"`
	Messages   []FilmMessage `json:"messages"`
	Events     []FilmEvent   `json:"events"`
	Violations []string      `json:"violations"`
}

// FilmProcess records a change in the state of a broker's process, such as a crash or a pause.
type FilmProcess struct {
	At      int64 `json:"at"`
	Broker  int   `json:"broker"` // the broker's ID, starting at 1
	Up      bool  `json:"up"`
	Paused  bool  `json:"paused,omitempty"`
	Failing bool  `json:"failing,omitempty"` // the broker's disk is returning errors
	Cut     []int `json:"cut,omitempty"`     // the brokers that this broker cannot reach
}

// FilmReplica is a replica's state at one point in a recorded simulation. The log is delta-encoded: take the previous
// state's log, truncate it to length Keep, and append the records in More.
type FilmReplica struct {
	At        int64    `json:"at"`
	Broker    int      `json:"broker"`
	Partition int      `json:"partition"` // index into Film.Partitions
	Role      string   `json:"role"`
	Epoch     int32    `json:"epoch"`
	Leader    int      `json:"leader"`
	InSync    []int    `json:"in_sync,omitempty"`
	Start     int64    `json:"start"`
	HW        int64    `json:"hw"`
	Problem   string   `json:"problem,omitempty"`
	Keep      int      `json:"keep"`
	More      []string `json:"more,omitempty"`
}

// FilmMessage is a message between brokers.
type FilmMessage struct {
	At        int64  `json:"at"`
	Arrived   int64  `json:"arrived"` // the arrival time, or -1 if the message never arrived
	From      int    `json:"from"`
	To        int    `json:"to"`
	Kind      string `json:"kind"`      // "records", "fetch", "decision" (controller traffic) or "heartbeat"
	Partition int    `json:"partition"` // -1 for a controller message
	Text      string `json:"text"`
	Fields    string `json:"fields,omitempty"` // the message's contents, as JSON
}

// FilmEvent is a line in the event log of a recorded run.
type FilmEvent struct {
	At int64 `json:"at"`
	// Kind is the event type: "fault" (a fault starts or ends), "leads" (leader elected), "cut" (log truncated), "write"
	// (write sent), "acknowledged" (write succeeded), "doubt" (write outcome unknown) or "violation" (invariant violated).
	Kind   string `json:"kind"`
	Broker int    `json:"broker,omitempty"`
	// Partition is an index into Film.Partitions, or -1 if the event concerns no partition.
	Partition int    `json:"partition"`
	Text      string `json:"text"`
}

// aftermath is how long the animation keeps recording after the last step of the fault schedule.
const aftermath = 2500 * time.Millisecond

// Record is like [Run], but also returns a recording of the run that can be played as an animation.
func Record(s Schedule) (Film, Result, error) {
	c := &recorder{before: map[[2]int]*lastState{}}
	r, err := runDesign(s, Design{}, c)
	if err != nil {
		return Film{}, r, err
	}
	f := c.film
	f.Schedule, f.Violations = r.Schedule, r.Violations
	cfg := r.Schedule.Config
	var faults []string
	for _, x := range cfg.Faults {
		faults = append(faults, string(x))
	}
	acks := map[string]string{"leader": "acks=1", "quorum": "acks=all", "all": "acks=all (failing if an ISR member fails)"}[cfg.Acks]
	f.Title = fmt.Sprintf("%d brokers, %s controller, %s", cfg.Brokers, cfg.Controller, acks)
	if len(faults) > 0 {
		f.Title += ", faults: " + strings.Join(faults, ", ")
	}
	return f, r, nil
}

// recorder captures a running simulation for playback as an animation. A nil recorder records nothing.
type recorder struct {
	w     *world
	begin time.Time
	until time.Time // when recording stops; invariant violations found later are still added
	film  Film
	// before holds the last recorded states, to detect changes. The key is {broker ID, partition index} for a replica,
	// and {broker ID, -1} for the broker itself.
	before map[[2]int]*lastState
}

// lastState is the last recorded state of a process or a replica, kept to detect changes.
type lastState struct {
	process FilmProcess
	replica FilmReplica
	records []string
	end     int64 // log end offset
}

func (c *recorder) start(w *world, s Schedule) {
	if c == nil {
		return
	}
	c.w, c.begin = w, w.now
	last := time.Duration(0)
	for _, step := range s.Steps {
		last = max(last, step.At)
	}
	c.until = w.now.Add(min(last+aftermath, w.cfg.Length+3*time.Second))
	c.film.Brokers = w.cfg.Brokers
	for _, p := range parts {
		c.film.Partitions = append(c.film.Partitions, p.String())
	}
	c.sample()
}

func (c *recorder) at() int64 { return c.w.now.Sub(c.begin).Microseconds() }

// active reports whether the run is being recorded.
func (c *recorder) active() bool { return c != nil && c.w != nil && !c.w.now.After(c.until) }

func (c *recorder) end() {
	if c != nil {
		c.film.End = c.until.Sub(c.begin).Microseconds()
		if n := len(c.film.Events); n > 0 {
			c.film.End = max(c.film.End, min(c.film.Events[n-1].At, c.film.End+500_000))
		}
	}
}

// event appends a line to the animation's event log. Once recording has stopped, it accepts only invariant violations,
// and timestamps them with the recording's end time.
func (c *recorder) event(kind string, broker int, p *topic.Partition, format string, args ...any) {
	if c == nil || c.w == nil || kind != "violation" && !c.active() {
		return
	}
	e := FilmEvent{At: min(c.at(), c.until.Sub(c.begin).Microseconds()), Kind: kind, Broker: broker, Partition: -1, Text: fmt.Sprintf(format, args...)}
	if p != nil {
		e.Partition = slices.Index(parts, *p)
	}
	c.film.Events = append(c.film.Events, e)
}

// sample records the processes and replicas that have changed.
func (c *recorder) sample() {
	if !c.active() {
		return
	}
	for _, b := range c.w.brokers {
		c.process(b)
		if !b.up {
			continue
		}
		for p, s := range b.service.Replicas() {
			if i := slices.Index(parts, p); i >= 0 {
				c.replica(b, i, p, s)
			}
		}
	}
}

func (c *recorder) last(broker, partition int) *lastState {
	key := [2]int{broker, partition}
	if c.before[key] == nil {
		c.before[key] = &lastState{}
	}
	return c.before[key]
}

func (c *recorder) process(b *broker) {
	now := FilmProcess{At: c.at(), Broker: b.id, Up: b.up, Paused: b.paused, Failing: b.failing}
	for _, o := range c.w.brokers {
		if c.w.links[[2]int{b.id, o.id}] {
			now.Cut = append(now.Cut, o.id)
		}
	}
	s := c.last(b.id, -1)
	if was := s.process; was.Broker == 0 || was.Up != now.Up || was.Paused != now.Paused || was.Failing != now.Failing || !slices.Equal(was.Cut, now.Cut) {
		s.process = now
		c.film.Processes = append(c.film.Processes, now)
	}
}

func (c *recorder) replica(b *broker, i int, p topic.Partition, st replica.Status) {
	now := FilmReplica{
		At: c.at(), Broker: b.id, Partition: i, Role: string(st.Role), Epoch: st.Assignment.LeaderEpoch,
		Leader: int(st.Assignment.Leader), Start: st.LogStartOffset, HW: st.HighWatermark,
	}
	for _, id := range st.Assignment.ISR {
		now.InSync = append(now.InSync, int(id))
	}
	if st.Problem != nil {
		now.Problem = st.Problem.Error()
	}
	s := c.last(b.id, i)
	was := s.replica
	same := was.Broker != 0 && was.Role == now.Role && was.Epoch == now.Epoch && was.Leader == now.Leader && was.Start == now.Start &&
		was.HW == now.HW && was.Problem == now.Problem && slices.Equal(was.InSync, now.InSync)
	if same && s.end == st.LogEndOffset {
		return
	}
	records := s.records
	if s.end != st.LogEndOffset || was.Epoch != now.Epoch || was.Role != now.Role {
		records = readValues(b, p)
	}
	for now.Keep < len(records) && now.Keep < len(s.records) && records[now.Keep] == s.records[now.Keep] {
		now.Keep++
	}
	now.More = records[now.Keep:]
	s.replica, s.records, s.end = now, records, st.LogEndOffset
	c.film.Replicas = append(c.film.Replicas, now)
}

// readValues returns the record values in a replica. If a read fails, the last value is "?".
func readValues(b *broker, p topic.Partition) (out []string) {
	for r, err := range b.service.LocalRecords(p) {
		if err != nil {
			return append(out, "?")
		}
		out = append(out, string(r.Value))
	}
	return out
}

// sent records that a message was sent. It returns the message's index in the recording, or -1 if the message is left
// out.
func (c *recorder) sent(from, to int, pm service.PeerMessage) int {
	if !c.active() {
		return -1
	}
	m := FilmMessage{At: c.at(), Arrived: -1, From: from, To: to, Partition: -1}
	if !describe(&m, pm) {
		return -1
	}
	c.film.Messages = append(c.film.Messages, m)
	return len(c.film.Messages) - 1
}

// received records the arrival of the message with the given index in the recording.
func (c *recorder) received(which int) {
	if which < 0 {
		return
	}
	if m := &c.film.Messages[which]; m.Arrived < 0 {
		m.Arrived = c.at()
	}
}

// describe fills in a message's kind, text and fields, and reports whether to record it.
func describe(m *FilmMessage, pm service.PeerMessage) bool {
	switch pm := pm.(type) {
	case service.ReplicaMessage:
		r := pm.Message
		if m.Partition = slices.Index(parts, pm.Partition); m.Partition < 0 {
			return false
		}
		shown := r
		shown.Frames, shown.Seq = nil, 0
		var values []string
		if r.Kind == replica.Frames {
			values = decodeValues(r.Frames)
		}
		m.Kind, m.Text = "fetch", string(r.Kind)
		if len(values) > 0 {
			m.Kind, m.Text = "records", strings.Join(values, " ")
		}
		m.Fields = fields(struct {
			replica.Message
			Records []string `json:"records,omitempty"`
		}{shown, values})
		return true
	case service.ControllerMessage:
		m.Kind, m.Text = "decision", strings.TrimPrefix(fmt.Sprintf("%T", pm.Message), "controller.")
		switch x := pm.Message.(type) {
		case controller.Heartbeat, controller.HeartbeatAck, controller.BrokerHeartbeat, controller.BrokerHeartbeatAck, controller.Meet:
			m.Kind = "heartbeat"
		case controller.RaftMessage:
			var rm raftpb.Message
			if proto.Unmarshal(x.Data, &rm) == nil {
				m.Text = strings.TrimPrefix(rm.GetType().String(), "Msg")
				if strings.Contains(m.Text, "Heartbeat") {
					m.Kind = "heartbeat"
				}
				m.Fields = fields(map[string]any{
					"type": rm.GetType().String(), "term": rm.GetTerm(), "index": rm.GetIndex(),
					"log term": rm.GetLogTerm(), "commit": rm.GetCommit(),
					"entries": len(rm.Entries), "refused": rm.GetReject(),
				})
				return true
			}
		}
		if m.Kind != "heartbeat" {
			m.Fields = fields(pm.Message)
		}
		return true
	}
	return false
}

func fields(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return ""
	}
	return string(b)
}

// decodeValues returns the record values in encoded batches.
func decodeValues(frames []byte) (out []string) {
	all, err := record.ParseAll(record.V2, frames)
	if err != nil {
		return nil
	}
	for _, f := range all {
		records, err := f.Records()
		if err != nil {
			return out
		}
		for _, r := range records {
			out = append(out, string(r.Value))
		}
	}
	return out
}

// describe returns a caption for this step of the simulation, such as "broker 2 crashes".
func (s Step) describe() string {
	text, ok := map[string]string{
		"crash":        "broker A crashes",
		"restart":      "broker A restarts",
		"cut":          "broker A is isolated",
		"heal":         "the network partition heals",
		"lossy":        "the network drops, duplicates and delays messages",
		"calm":         "the network is reliable again",
		"slow":         "broker A's network becomes slow",
		"fast":         "broker A's network is fast again",
		"silence":      "group member A hangs",
		"speak":        "group member A resumes",
		"move":         "partition A is reassigned",
		"vote":         "broker A joins or leaves the voters",
		"pause":        "broker A is paused",
		"resume":       "broker A resumes",
		"drift":        "broker A's clock drifts",
		"lose disk":    "broker A crashes and loses its disk",
		"copy disk":    "a snapshot of broker A's disk is taken",
		"old disk":     "broker A crashes and its disk reverts to the snapshot",
		"rot":          "a bit flips on broker A's disk",
		"disk error":   "broker A's disk begins to fail",
		"disk well":    "broker A's disk works again",
		"rot next":     "a bit flips in the next leader's replica, and the leader crashes",
		"full disk":    "broker A's disk is full",
		"lose replies": "the coordinator's responses are dropped",
		"keep replies": "the coordinator's responses arrive again",
	}[s.What]
	switch {
	case !ok:
		return s.what()
	case s.What == "cut" && s.B > 0:
		text = "messages from broker A to broker B are dropped"
	}
	return strings.NewReplacer("A", strconv.Itoa(s.A), "B", strconv.Itoa(s.B)).Replace(text)
}
