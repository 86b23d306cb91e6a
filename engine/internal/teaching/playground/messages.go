package playground

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"logbook/engine/controller"
	"logbook/engine/internal/teaching/animation"
	"logbook/engine/lab/stage"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/service"
)

// flight is a message in transit on the simulated network, together with the data used to animate it. The message is
// hidden if shown.Class is empty.
type flight struct {
	message *stage.Message
	shown   animation.Message
	// replaced is true for a held fetch response once the follower has given up on it and fetched again.
	replaced bool
}

func (s *Session) sampleMessages() {
	current := s.stage.Messages()
	for _, m := range current {
		if !slices.ContainsFunc(s.flights, func(f *flight) bool { return f.message == m }) {
			s.noteReplacedResponses(m)
			s.flights = append(s.flights, &flight{message: m, shown: s.describeMessage(m)})
		}
	}
	for _, f := range s.flights {
		next := f.shown
		next.Fate, next.Until = "", math.Ceil(float64(f.message.Arrives-s.origin)/float64(tick*time.Millisecond))*tick
		if f.message.Held {
			next.Fate, next.Until = "held", 2*maxDuration
		} else if f.message.Dropped {
			next.Fate = "dropped"
		}
		if next.Class == "" || next == f.shown {
			continue
		}
		next.At = s.Recording.End
		if next.ID == 0 {
			next.ID = len(s.Recording.Messages) + 1
		}
		f.shown, s.Recording.Messages = next, append(s.Recording.Messages, next)
	}
	s.flights = slices.DeleteFunc(s.flights, func(f *flight) bool { return !slices.Contains(current, f.message) })
}

// noteReplacedResponses explains why holding a fetch response does not stop replication. m is a message just sent.
func (s *Session) noteReplacedResponses(m *stage.Message) {
	if m.Dropped || m.Kind() != "Fetch" {
		return
	}
	for _, f := range s.flights {
		if held := f.message; held.Held && !f.replaced && held.From == m.To && held.To == m.From && held.Kind() == "FetchResponse" {
			f.replaced = true
			s.logEvent("note", "Broker %d stops waiting for the held response and fetches again. To keep records from it, isolate it.", m.From)
		}
	}
}

// noteWithheldRecords remembers which records a dropped or held message carries.
func (s *Session) noteWithheldRecords(m *stage.Message) {
	body, ok := m.Body.(service.ReplicaMessage)
	if !ok || !m.Held && !m.Dropped {
		return
	}

	values := decodeValues(body.Message.Frames)
	for _, w := range s.writes {
		if slices.Contains(values, w.Value) {
			w.withheldFrom = append(w.withheldFrom, int(m.To))
		}
	}
}

// messageAction builds the playground script command that holds, releases or drops an in-flight message, as selected
// by verb. The id identifies the message in the animation.
func (s *Session) messageAction(verb string, id int) (string, error) {
	for _, f := range s.flights {
		if m := f.message; f.shown.ID == id && !m.Dropped {
			a := action{verb: verb, broker: int(m.From), to: int(m.To), name: m.Kind()}
			a.n = slices.Index(s.candidates(a), m)
			return a.String(), nil
		}
	}
	return "", errors.New("that message is no longer in flight; rewind to a time before it arrived")
}

// describeMessage returns the display data for an inter-broker message. Only replication, Raft and ISR change messages
// are displayed. Other messages, such as heartbeats, are hidden.
func (s *Session) describeMessage(m *stage.Message) animation.Message {
	shown := animation.Message{From: int(m.From), To: int(m.To)}
	var fields map[string]any
	switch body := m.Body.(type) {
	case service.ReplicaMessage:
		shown.Class, shown.Text, fields = describeReplication(body.Message)
		link, text := [2]int{shown.From, shown.To}, fmt.Sprint(shown.Text, " ", body.Message.LeaderEpoch)
		if shown.Class == "fetch" && (s.lastText[link] == text || s.moves == 0) {
			shown.Class = "idle"
		}
		s.lastText[link] = text
	case service.ControllerMessage:
		if shown.Text, fields = describeControl(body.Message); fields != nil {
			shown.Class = "controller"
		}
	}
	if fields != nil {
		fields["type"] = m.Kind()
		data, _ := json.Marshal(fields) // cannot fail on numbers and strings
		shown.Fields = string(data)
	}
	return shown
}

func describeReplication(m replica.Message) (class, text string, fields map[string]any) {
	fields = map[string]any{"leader epoch": m.LeaderEpoch}
	switch m.Kind {
	case replica.Fetch:
		fields["fetch offset"], fields["last fetched epoch"] = m.Offset, m.LastEpoch
		text = fmt.Sprint("fetch ", m.Offset)
		if m.LastEpoch >= 0 {
			text += fmt.Sprint(" e", m.LastEpoch)
		}
	case replica.Frames:
		fields["high watermark"], text = m.HighWatermark, fmt.Sprint("HW ", m.HighWatermark)
		if values := strings.Join(decodeValues(m.Frames), " "); values != "" {
			fields["base offset"], fields["records"] = m.Offset, values
			return "records", values, fields
		}
	case replica.Diverging:
		fields["diverging epoch"], fields["end offset"] = m.LastEpoch, m.EpochEnd
		text = fmt.Sprintf("e%d ends at %d", m.LastEpoch, m.EpochEnd)
	case replica.Refused:
		fields["error"], text = m.Reason, "error"
	case replica.Lead:
		text = fmt.Sprint("leader e", m.LeaderEpoch)
	default:
		text = string(m.Kind)
	}
	return "fetch", text, fields
}

var raftLabels = map[raftpb.MessageType]string{
	raftpb.MsgPreVote: "pre-vote?", raftpb.MsgPreVoteResp: "pre-vote", raftpb.MsgVote: "vote?", raftpb.MsgVoteResp: "vote",
	raftpb.MsgApp: "append", raftpb.MsgAppResp: "append ack", raftpb.MsgSnap: "snapshot",
}

func describeControl(m controller.Message) (text string, fields map[string]any) {
	switch m := m.(type) {
	case controller.ProposeChange:
		return "alter ISR", map[string]any{"ISR": m.Assignment.ISR, "leader epoch": m.Assignment.LeaderEpoch}
	case controller.RaftMessage:
		var r raftpb.Message
		if proto.Unmarshal(m.Data, &r) == nil && raftLabels[r.GetType()] != "" {
			return raftLabels[r.GetType()], map[string]any{
				"term": r.GetTerm(), "index": r.GetIndex(), "commit": r.GetCommit(),
				"entries": len(r.Entries), "rejected": r.GetReject(),
			}
		}
	}
	return "", nil
}

// decodeValues returns the record values in encoded batches. It ignores errors, since the simulated network does not
// corrupt messages.
func decodeValues(data []byte) (values []string) {
	batches, _ := record.ParseAll(record.V2, data)
	for _, batch := range batches {
		records, _ := batch.Records()
		for _, r := range records {
			values = append(values, string(r.Value))
		}
	}
	return values
}
