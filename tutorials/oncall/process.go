package oncall

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
	"logbook/internal/fakeproc"
)

// A process is one run of a service, and tells the stories of the records that it handles.
type process struct {
	in   *Incident
	os   *fakeproc.Process
	name string          // such as "billing-2"
	ctx  context.Context // canceled by SIGTERM, and when the process is gone
	opts []kgo.Opt       // for the service's clients
	log  *slog.Logger

	terminated, wasKilled, exited atomic.Bool
	acknowledged                  atomic.Int64 // number of records
	buffered                      sync.Map     // the ID of each *kgo.Record that is being produced
	committed                     idList       // the polled records for which it has sent a commit

	mu      sync.Mutex
	failure string        // why the service ended, if it should not have
	records []string      // the IDs of the records that it has produced or polled
	polled  []*kgo.Record // those for which it has not sent a commit
}

// start runs a service. main passes p.ctx and p.opts to it.
func (in *Incident) start(name string, main func(p *process) error) *process {
	started := make(chan *process)
	in.Cluster.StartInstance(func(instance *kafkatest.Process) error {
		p := in.attach(name, instance, kgo.ClientID(name), kgo.WithLogger(clientLogger{in.logs.logger(name)}),
			kgo.MetadataMinAge(tick), kgo.RetryBackoffFn(shortBackoff), kgo.FetchMaxWait(10*tick),
			kgo.HeartbeatInterval(10*tick), kgo.AutoCommitInterval(10*tick))
		in.platform().Info("starting " + name)
		started <- p

		var err error
		defer func() { p.exit(recover(), err) }() // a failure is a verdict, with the story of a record
		err = main(p)
		return nil
	})
	return <-started
}

// attach follows a process that has no client yet.
func (in *Incident) attach(name string, instance *kafkatest.Process, opts ...kgo.Opt) *process {
	os := fakeproc.FromContext(instance.Ctx)
	p := &process{in: in, os: os, name: name, ctx: os.Context(), log: in.logs.logger(name)}
	p.opts = slices.Clip(slices.Concat(instance.Opts, opts, []kgo.Opt{kgo.WithHooks(storyHooks{p})}))
	os.Observe(p)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.processes = append(in.processes, p)
	return p
}

// exit records how the service ended.
func (p *process) exit(panicked any, err error) {
	defer p.exited.Store(true)
	if !p.os.Exit() {
		return
	}
	p.mu.Lock()
	if panicked != nil {
		p.failure = fmt.Sprintf("panicked: %v", panicked)
	} else if err != nil && !p.terminated.Load() {
		p.failure = fmt.Sprintf("exited with an error: %v", err)
	}
	p.mu.Unlock()
	if err != nil && !errors.Is(err, context.Canceled) {
		p.log.Error("exiting", "err", err)
	}
	p.in.platform().Info(p.name + " exited")
	p.noteExit()
}

func (p *process) noteExit() {
	for _, id := range p.buffered.Range {
		p.in.note(id.(string), "It is still in the buffer, without an acknowledgement.")
	}
	p.noteAll("%s exits.", p.name)
}

func (p *process) problem() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failure
}

// gone reports whether the service has exited or was killed.
func (p *process) gone() bool {
	return p.exited.Load() || (p.wasKilled.Load() && p.os.Gone())
}

// excuse returns the end of a verdict about missing work, if the service returned before it was told to.
func (p *process) excuse() string {
	if p.exited.Load() && !p.terminated.Load() && !p.wasKilled.Load() {
		return fmt.Sprintf("; %s returned although its context was not canceled", p.name)
	}
	return ""
}

// Terminated implements fakeproc.Observer.
func (p *process) Terminated() {
	p.terminated.Store(true)
	p.in.platform().Info("sending SIGTERM to " + p.name)
	p.noteAll("%s gets SIGTERM.", p.name)
}

// Killed implements fakeproc.Observer.
func (p *process) Killed(reason string) {
	p.wasKilled.Store(true)
	p.noteAll("%s is killed (%s).", p.name, reason)
	p.in.platform().Warn(p.name+" was killed", "reason", reason)
}

// Wrap implements fakeproc.Observer.
func (p *process) Wrap(conn net.Conn) net.Conn { return commitTap{conn, p} }

// stop terminates the service and waits for it to exit. It ends the script if the service hangs.
func (p *process) stop() {
	p.os.Terminate()
	if !p.in.await(p.gone) {
		p.in.failf(p.lastRecord(), "%s hangs: it did not return after its context was canceled", p.name)
	}
}

// exitIfKilled ends the calling goroutine if the process is gone. Every function that a script hands to a service
// calls it first, and again after a kill.
func (p *process) exitIfKilled() {
	if p.os.Gone() {
		runtime.Goexit()
	}
}

// note adds a step to the story of a record, which from then on also tells how the process ends.
func (p *process) note(id, format string, args ...any) {
	if p.os.Gone() {
		return
	}
	p.mu.Lock()
	p.records = append(slices.DeleteFunc(p.records, func(other string) bool { return other == id }), id)
	p.mu.Unlock()
	p.in.note(id, format, args...)
}

func (p *process) noteAll(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range p.records {
		p.in.note(id, format, args...)
	}
}

// lastRecord returns the ID of the record that the process handled last, or "".
func (p *process) lastRecord() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.records) == 0 {
		return ""
	}
	return p.records[len(p.records)-1]
}

// storyHooks notes what a process's clients do with each record.
type storyHooks struct{ p *process }

func (h storyHooks) OnProduceRecordBuffered(r *kgo.Record) {
	h.p.note(recordID(r.Value), "%s puts it in the client's buffer.", h.p.name)
	h.p.buffered.Store(r, recordID(r.Value))
}

// OnBrokerRead logs a lost Produce response, which franz-go logs only at the debug level.
func (h storyHooks) OnBrokerRead(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err == nil || kmsg.Key(key) != kmsg.Produce || h.p.ctx.Err() != nil {
		return
	}
	h.p.log.Warn("the connection closed before the response", "request", "Produce", "broker", broker.NodeID)
	for _, id := range h.p.buffered.Range {
		h.p.note(id.(string), "The client sends a Produce request, and the connection closes before the response.")
	}
}

func (h storyHooks) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	if errors.Is(err, kgo.ErrClientClosed) {
		return // this call may come after the exit, so exit tells the story
	}
	h.p.buffered.Delete(r)
	if err != nil {
		h.p.note(recordID(r.Value), "The client of %s gives up on it: %s.", h.p.name, strings.TrimSuffix(err.Error(), "."))
		return
	}
	h.p.note(recordID(r.Value), "The client of %s reports success: %s/%d, offset %d.", h.p.name, r.Topic, r.Partition, r.Offset)
	h.p.acknowledged.Add(1)
}

func (h storyHooks) OnFetchRecordUnbuffered(r *kgo.Record, polled bool) {
	if !polled {
		return
	}
	h.p.note(recordID(r.Value), "%s polls it from %s/%d, offset %d.", h.p.name, r.Topic, r.Partition, r.Offset)
	h.p.mu.Lock()
	defer h.p.mu.Unlock()
	h.p.polled = append(h.p.polled, &kgo.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Value: r.Value})
}

// commitTap notes the commits that a client sends, for which franz-go has no hook. Each Write is one request.
type commitTap struct {
	net.Conn
	p *process
}

func (c commitTap) Write(frame []byte) (int, error) {
	for _, t := range parseCommit(frame) {
		for _, partition := range t.Partitions {
			c.p.log.Info("sending OffsetCommit", "partition", partition.Partition, "offset", partition.Offset)
			c.p.noteCommit(t.Topic, partition.Partition, partition.Offset)
		}
	}
	return c.Conn.Write(frame)
}

// parseCommit returns the offsets in an OffsetCommit request, or nil for any other request.
func parseCommit(frame []byte) []kmsg.OffsetCommitRequestTopic {
	const clientIDAt = 14 // after the size, API key, version, correlation ID and the client ID's length
	if len(frame) < clientIDAt || kmsg.Key(binary.BigEndian.Uint16(frame[4:])) != kmsg.OffsetCommit {
		return nil
	}
	request := kmsg.OffsetCommitRequest{Version: int16(binary.BigEndian.Uint16(frame[6:]))}
	body := clientIDAt + int(binary.BigEndian.Uint16(frame[clientIDAt-2:]))
	if request.IsFlexible() {
		body++ // no tagged fields
	}
	if body > len(frame) || request.ReadFrom(frame[body:]) != nil {
		return nil
	}
	return request.Topics
}

// noteCommit notes the first commit that passes each polled record. topic is "" in requests that have topic IDs.
func (p *process) noteCommit(topic string, partition int32, offset int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.polled = slices.DeleteFunc(p.polled, func(r *kgo.Record) bool {
		passed := (topic == "" || topic == r.Topic) && r.Partition == partition && r.Offset < offset
		if passed && !p.os.Gone() {
			p.in.note(recordID(r.Value), "%s sends a commit of offset %d, which is past it.", p.name, offset)
			p.committed.add(recordID(r.Value))
		}
		return passed
	})
}
