package replica_test

import (
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/transcript"
	"logbook/engine/replica"
)

// Each file in testdata scripts the replication of one partition. It has one command per line, followed by the
// expected output, indented. The commands, by example:
//
//	automatic lag=10s heartbeat=1s retry=1s write=5s min=2
//	                     set the timeouts and min.insync.replicas; followers recover on their own
//	explicit             followers recover only when told to, by catchup or recover
//	assign leader=1 epoch=1 isr=1,2,3 [to=1,2]
//	                     send the leader and ISR to all brokers, or to those listed
//	write a,b [acks=all] append records a and b on the leader, with one fsync
//	deliver [2>1] [n]    deliver all messages in flight, or only those from broker 2 to 1, or at most n
//	drop [2>1] [n]       drop those messages instead
//	hold 2>1             hold back the next message from broker 2 to 1
//	release              deliver the held message
//	catchup 2            tell follower 2 to fetch the records it lacks
//	recover 2            tell follower 2 to truncate divergent records and catch up
//	lost 1 2             break broker 1's connection to broker 2
//	trim 1 3             advance broker 1's log start offset to 3
//	disk 2 fails|works   make writes to broker 2's disk fail, or work again
//	poke 2 x [epoch=3]   append record x directly to broker 2's log, bypassing replication
//	restart 2 [lose=1]   restart broker 2, optionally losing its last record
//	accept               accept the leader's proposed ISR change
//	reject [unsure]      reject that change, or report its outcome as unknown
//	at 5s                advance the clock to 5s
//	logs                 print every replica's log
func TestTranscripts(t *testing.T) { transcript.Test(t, "testdata/*.txt", runScenario) }

type id = replica.BrokerID

// fakeLog is an in-memory log. Each batch holds one record, whose value is a short string such as "a".
type fakeLog struct {
	start   int64
	records []fakeRecord
	epochs  []commitlog.EpochStart
	broken  bool
}

type fakeRecord struct {
	epoch int32
	value string
}

func (l *fakeLog) end() int64 { return l.start + int64(len(l.records)) }

func (l *fakeLog) state() replica.Log {
	return replica.Log{LogStartOffset: l.start, FirstOffset: l.start, LogEndOffset: l.end(), Epochs: slices.Clone(l.epochs)}
}

func (l *fakeLog) startEpoch(epoch int32) {
	l.epochs = slices.DeleteFunc(l.epochs, func(e commitlog.EpochStart) bool { return e.Start >= l.end() })
	if n := len(l.epochs); n == 0 || l.epochs[n-1].Epoch < epoch {
		l.epochs = append(l.epochs, commitlog.EpochStart{Epoch: epoch, Start: l.end()})
	}
}

func (l *fakeLog) truncate(to int64) {
	l.records = l.records[:to-l.start]
	l.epochs = slices.DeleteFunc(l.epochs, func(e commitlog.EpochStart) bool { return e.Start >= to })
}

func (l *fakeLog) digests(from int64, n int) (out []commitlog.FrameDigest) {
	for o := from; o < l.end() && len(out) < n; o++ {
		h := fnv.New64a()
		r := l.records[o-l.start]
		h.Write([]byte(r.value))
		out = append(out, commitlog.FrameDigest{BaseOffset: o, NextOffset: o + 1, LeaderEpoch: r.epoch, Hash: h.Sum64()})
	}
	return out
}

type scenario struct {
	t          *testing.T
	cfg        replica.Config
	now        time.Time
	assignment replica.Assignment
	machines   map[id]*replica.Replica
	logs       map[id]*fakeLog
	inFlight   []replica.Message
	held       replica.Message
	proposal   *replica.Assignment
	next       uint64
	names      map[uint64]string
	out        strings.Builder
}

func runScenario(t *testing.T, text string) string {
	s := &scenario{t: t, now: time.Unix(0, 0), machines: map[id]*replica.Replica{}, logs: map[id]*fakeLog{}, names: map[uint64]string{}}
	return transcript.Play(text, &s.out, s.runCommand)
}

func (s *scenario) printf(format string, args ...any) { fmt.Fprintf(&s.out, "  "+format+"\n", args...) }

// options parses key=value words.
func options(words []string) map[string]string {
	out := map[string]string{}
	for _, w := range words {
		if key, value, ok := strings.Cut(w, "="); ok {
			out[key] = value
		}
	}
	return out
}

func parseIDs(s string) (out []id) {
	for w := range strings.SplitSeq(s, ",") {
		out = append(out, parseID(w))
	}
	return out
}

func parseID(s string) id { n, _ := strconv.Atoi(s); return id(n) }

func duration(s string) time.Duration { d, _ := time.ParseDuration(s); return d }

func (s *scenario) runCommand(words []string) {
	opt := options(words)
	switch words[0] {
	case "explicit", "automatic":
		s.cfg = replica.Config{
			Explicit: words[0] == "explicit", LagTimeout: duration(opt["lag"]), Heartbeat: duration(opt["heartbeat"]),
			Retry: duration(opt["retry"]), WriteTimeout: duration(opt["write"]), MaxDigests: 2, MinInSync: int(parseID(opt["min"])),
		}
	case "assign":
		s.assign(opt)
	case "write":
		s.write(words[1], opt["acks"])
	case "deliver", "drop", "hold", "release":
		s.routeMessages(words)
	case "catchup", "recover":
		s.commandReplica(words[0], parseID(words[1]))
	case "lost":
		s.perform(parseID(words[1]), s.machines[parseID(words[1])].Unreachable(s.now, parseID(words[2]), "down"))
	case "disk":
		s.logs[parseID(words[1])].broken = words[2] == "fails"
	case "poke":
		l := s.logs[parseID(words[1])]
		epoch := l.epochs[len(l.epochs)-1].Epoch
		if opt["epoch"] != "" {
			epoch = int32(parseID(opt["epoch"]))
		}
		l.startEpoch(epoch)
		l.records = append(l.records, fakeRecord{epoch, words[2]})
	case "trim":
		l, to := s.logs[parseID(words[1])], int64(parseID(words[2]))
		l.records, l.start = l.records[to-l.start:], to
		s.perform(parseID(words[1]), s.machines[parseID(words[1])].Trimmed(s.now, to, to))
	case "start":
		s.logs[parseID(words[1])].start = int64(parseID(words[2]))
		s.logs[parseID(words[1])].records = s.logs[parseID(words[1])].records[parseID(words[2]):]
	case "restart":
		s.restart(parseID(words[1]), int64(parseID(opt["lose"])))
	case "accept", "reject":
		if s.proposal == nil {
			s.printf("nothing is proposed")
			return
		}
		if words[0] == "reject" {
			leader, version := s.assignment.Leader, s.proposal.Version
			s.proposal = nil
			s.perform(leader, s.machines[leader].Rejected(s.now, version, "the disk is full", len(words) > 1))
			return
		}
		a := *s.proposal
		s.proposal = nil
		s.assignment = a
		s.deliverAssignment(a, a.Replicas)
	case "at":
		s.advanceTo(duration(words[1]))
	case "logs":
		s.printLogs()
	default:
		s.t.Fatalf("unknown command %q", words[0])
	}
}

func (s *scenario) assign(opt map[string]string) {
	a := s.assignment.Clone()
	a.Version++
	a.Leader = parseID(opt["leader"])
	a.LeaderEpoch = int32(parseID(opt["epoch"]))
	a.ISR = parseIDs(opt["isr"])
	a.Origin, a.Target = nil, nil
	if opt["target"] != "" { // the "target" option simulates a reassignment in progress
		a.Origin, a.Target = parseIDs(opt["origin"]), parseIDs(opt["target"])
	}
	if a.Replicas == nil {
		a.Replicas = slices.Clone(a.ISR)
		for _, i := range a.Replicas {
			s.logs[i] = &fakeLog{}
			s.restart(i, 0)
		}
	}
	s.assignment = a
	to := a.Replicas
	if opt["to"] != "" {
		to = parseIDs(opt["to"])
	}
	s.deliverAssignment(a, to)
}

// deliverAssignment delivers an assignment to the followers, then to the leader.
func (s *scenario) deliverAssignment(a replica.Assignment, to []id) {
	for _, leader := range []bool{false, true} {
		for _, i := range to {
			if (i == a.Leader) == leader {
				s.perform(i, s.machines[i].Assign(s.now, a))
			}
		}
	}
}

func (s *scenario) restart(i id, lose int64) {
	if l := s.logs[i]; lose > 0 {
		l.truncate(l.end() - lose)
	}
	cfg := s.cfg
	cfg.ID = i
	cfg.FirstSeq = uint64(s.now.UnixNano()) + 100*s.next
	s.next++
	s.machines[i] = replica.New(cfg, s.logs[i].state(), 0)
}

func (s *scenario) write(values, acks string) {
	if acks == "" {
		acks = "all"
	}
	a, err := replica.ParseAcks(acks)
	require.NoError(s.t, err)
	m, l := s.machines[s.assignment.Leader], s.logs[s.assignment.Leader]
	if err := m.CheckWrite(a); err != nil {
		s.printf("write %s: %v", values, errorText(err))
		return
	}
	var writes []replica.Write
	for value := range strings.SplitSeq(values, ",") {
		l.records = append(l.records, fakeRecord{s.assignment.LeaderEpoch, value})
		s.next++
		s.names[s.next] = "write " + value
		writes = append(writes, replica.Write{ID: s.next, Acks: a, BaseOffset: l.end() - 1, NextOffset: l.end()})
	}
	s.perform(s.assignment.Leader, m.Appended(s.now, writes...))
}

func (s *scenario) commandReplica(what string, i id) {
	s.next++
	s.names[s.next] = fmt.Sprint(what, " ", i)
	if what == "catchup" {
		s.perform(i, s.machines[i].CatchUp(s.now, s.next))
		return
	}
	s.perform(i, s.machines[i].Recover(s.now, s.next))
}

// routeMessages delivers, drops or reorders messages in flight.
func (s *scenario) routeMessages(words []string) {
	link, limit := "", 1000
	for _, w := range words[1:] {
		if n, err := strconv.Atoi(w); err == nil {
			limit = n
		} else {
			link = w
		}
	}
	switch words[0] {
	case "hold":
		limit = 1
	case "release":
		s.receive(s.held)
		return
	}
	for ; limit > 0; limit-- {
		i := slices.IndexFunc(s.inFlight, func(m replica.Message) bool { return link == "" || link == fmt.Sprintf("%d>%d", m.From, m.To) })
		if i < 0 {
			return
		}
		m := s.inFlight[i]
		s.inFlight = slices.Delete(s.inFlight, i, i+1)
		switch words[0] {
		case "deliver":
			s.receive(m)
		case "hold":
			s.held = m
		}
	}
}

func (s *scenario) receive(m replica.Message) {
	s.printf("%s", describe(m))
	s.perform(m.To, s.machines[m.To].Step(s.now, m))
}

func describe(m replica.Message) string {
	text := fmt.Sprintf("%d>%d %s", m.From, m.To, m.Kind)
	switch m.Kind {
	case replica.Fetch:
		text += fmt.Sprintf(" from %d, last epoch %d", m.Offset, m.LastEpoch)
		if m.NextOffset > m.Offset {
			text += fmt.Sprintf(", prefetch from %d", m.NextOffset)
		}
		if m.Failed != "" {
			text += ": " + m.Failed
		}
		if m.Verified {
			text += ", verified"
		}
	case replica.Frames:
		text += fmt.Sprintf(" %d to %d %q, high watermark %d", m.Offset, m.NextOffset, m.Frames, m.HighWatermark)
	case replica.Diverging:
		text += fmt.Sprintf(": epoch %d ends at %d", m.LastEpoch, m.EpochEnd)
	case replica.Refused:
		text += ": " + string(m.Reason)
	case replica.AskDigests:
		text += fmt.Sprintf(" from %d", m.Offset)
	case replica.Digests:
		text += fmt.Sprintf(" of %d frames from %d", len(m.Digests), m.Offset)
	}
	return text
}

// advanceTo advances the clock to d after the start, firing timers along the way.
func (s *scenario) advanceTo(d time.Duration) {
	for target := time.Unix(0, 0).Add(d); ; {
		next := target
		for _, i := range s.assignment.Replicas {
			if t := s.machines[i].Next(); !t.IsZero() && t.Before(next) {
				next = t
			}
		}
		s.now = next
		if next.Equal(target) {
			return
		}
		for _, i := range s.assignment.Replicas {
			if t := s.machines[i].Next(); !t.IsZero() && !t.After(s.now) {
				s.printf("%v: %d ticks", s.now.Sub(time.Unix(0, 0)), i)
				s.perform(i, s.machines[i].Tick(s.now))
			}
		}
	}
}

func (s *scenario) printLogs() {
	for _, i := range s.assignment.Replicas {
		l := s.logs[i]
		var words []string
		for _, r := range l.records {
			words = append(words, fmt.Sprintf("%s(%d)", r.value, r.epoch))
		}
		st := s.machines[i].Status()
		s.printf("%d %s from %d: %s; high watermark %d", i, st.Role, l.start, strings.Join(words, " "), st.HighWatermark)
		if st.Problem != nil {
			s.printf("  %s", errorText(st.Problem))
		}
	}
}

func errorText(err error) string { return strings.TrimPrefix(err.Error(), "replica: ") }

var errDisk = errors.New("no space left on device")

func (s *scenario) perform(i id, effects []replica.Effect) {
	l := s.logs[i]
	logged := func(change func()) {
		var err error
		if l.broken {
			err = errDisk
		} else {
			change()
		}
		s.perform(i, s.machines[i].Logged(s.now, l.state(), err))
	}
	for _, e := range effects {
		switch e := e.(type) {
		case replica.StartEpoch:
			s.printf("%d starts epoch %d at %d", i, e.Epoch, l.end())
			logged(func() { l.startEpoch(e.Epoch) })
		case replica.Copy:
			logged(func() {
				l.startEpoch(e.Epoch)
				for v := range strings.FieldsSeq(string(e.Frames)) {
					l.records = append(l.records, fakeRecord{e.Epoch, v})
				}
			})
		case replica.Truncate:
			s.printf("%d truncates its log to %d", i, e.To)
			logged(func() { l.truncate(e.To) })
		case replica.Reset:
			s.printf("%d resets its log to offset %d", i, e.To)
			logged(func() { *l = fakeLog{start: e.To} })
		case replica.Advance:
			s.printf("%d advances its log start to %d", i, e.To)
			logged(func() { l.records, l.start = l.records[e.To-l.start:], e.To })
		case replica.Compare:
			ours := l.digests(e.From, len(e.Digests))
			same := e.From
			differs := false
			for k := range ours {
				if differs = ours[k] != e.Digests[k]; differs {
					break
				}
				same = ours[k].NextOffset
			}
			s.perform(i, s.machines[i].Compared(s.now, same, differs, nil))
		case replica.Send:
			s.inFlight = append(s.inFlight, e.Message)
		case replica.SendFrames:
			m := e.Message
			for o := m.Offset; o < m.LogEndOffset; o++ {
				r := l.records[o-l.start]
				if m.FrameEpoch == 0 {
					m.FrameEpoch = r.epoch
				}
				if r.epoch != m.FrameEpoch {
					break
				}
				m.Frames = append(m.Frames, r.value+" "...)
				m.NextOffset = o + 1
			}
			s.inFlight = append(s.inFlight, m)
		case replica.SendDigests:
			m := e.Message
			m.Digests = l.digests(m.Offset, e.Max)
			s.inFlight = append(s.inFlight, m)
		case replica.Propose:
			s.printf("%d proposes ISR %v", i, e.Assignment.ISR)
			s.proposal = &e.Assignment
		case replica.Done:
			s.printResult(e.ID, e.Err)
		case replica.Finished:
			s.printResult(e.ID, e.Err)
		}
	}
}

func (s *scenario) printResult(id uint64, err error) {
	if err != nil {
		s.printf("%s: %s", s.names[id], errorText(err))
		return
	}
	s.printf("%s: done", s.names[id])
}
