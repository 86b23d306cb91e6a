// Write creates the directories in LAYOUT-2.tgz, with the engine of commit 0417805; see ../README.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine"
	"logbook/engine/client"
	"logbook/engine/commitlog"
	"logbook/engine/controller"
	"logbook/engine/internal/datacompat"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// Each directory is written by a separate process, which exits with a transaction open.
func main() {
	dir := os.Args[1]
	if len(os.Args) == 2 {
		for _, kind := range []string{"logs", "embedded", "broker", "cluster"} {
			cmd := exec.Command(os.Args[0], dir, kind)
			cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
			must(cmd.Run())
		}
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	switch kind := os.Args[2]; kind {
	case "logs":
		logs(dir)
	case "embedded":
		e, err := engine.Open(filepath.Join(dir, kind), engine.Options{Log: commitlog.Options{SegmentBytes: 2000}})
		must(err)
		write(ctx, e.Client, filepath.Join(dir, kind+".txt"), func(io.Writer) {})
	default:
		n := map[string]int{"broker": 1, "cluster": 3}[kind]
		brokers(ctx, dir, kind, n)
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// logs writes a standalone log in each record format.
func logs(dir string) {
	for i, format := range []record.Format{record.V0, record.V1, record.V2} {
		name := fmt.Sprint("log-", i)
		opt := commitlog.Options{Format: format, SegmentBytes: 800}
		if format == record.V2 {
			opt.Compression = record.Gzip
		}
		l, err := commitlog.Open(filepath.Join(dir, name), opt)
		must(err)
		for i := range 60 {
			r := record.Record{Timestamp: at(i), Value: fmt.Appendf(nil, "value %d", i)}
			if format != record.V0 {
				r.Key = fmt.Appendf(nil, "key %d", i%7)
			}
			if format == record.V2 {
				r.Headers = []record.Header{{Key: "n", Value: fmt.Append(nil, i)}}
			}
			_, err := l.Append(r)
			must(err)
		}
		must(l.StartEpoch(3))
		if format != record.V0 {
			_, err = l.Compact(0)
			must(err)
		}
		must(l.AdvanceLogStart(20))
		out, err := os.Create(filepath.Join(dir, name+".txt"))
		must(err)
		must(datacompat.Records(out, name, l.StartOffset(), l.EndOffset(), l.Records(l.StartOffset())))
		must(errors.Join(out.Close(), l.Close()))
	}
}

// at returns the timestamp of the record with the given number.
func at(i int) time.Time {
	return time.Date(2026, 12, 1, 8, 0, i, 0, time.UTC)
}

func brokers(ctx context.Context, dir, kind string, n int) {
	w, err := servertest.Start(filepath.Join(dir, kind), n, func(c *server.Config) {
		c.Log.SegmentBytes = 2000
		c.MaintainEvery = 100 * time.Millisecond // compact frequently
		c.Acks = replica.Quorum
		c.SuperUsers = []string{"ANONYMOUS"} // ACLs require authorization to be enabled
	})
	must(err)
	c, err := client.New(client.Options{Brokers: w.Addresses()})
	must(err)
	must(c.SetPassword(ctx, wire.SetPassword{Name: "alice", Password: "a password that nobody uses"}))
	must(c.SetPassword(ctx, wire.SetPassword{Name: "bob", Password: "another one", Mechanisms: []string{"SCRAM-SHA-256"}}))
	must(c.ChangeRules(ctx, wire.ChangeRules{Add: []wire.Rule{
		{User: "alice", Operation: "read", Kind: "topic", Name: "flights"}, {User: "*", Operation: "write", Kind: "topic", Name: "audit-", Prefix: true, Deny: true},
	}}))
	alice, each := "alice", ""
	must(c.SetQuota(ctx, wire.Quota{User: &alice, Produce: 1 << 20}))
	must(c.SetQuota(ctx, wire.Quota{Client: &each, Consume: 1 << 21}))
	s, value := w.Server(1).Service(), func(v string) *string { return &v }
	if kind == "cluster" { // metadata changes must go to the active controller
		for s.ControllerID() == replica.None {
			time.Sleep(time.Millisecond)
		}
		s = w.Server(wire.BrokerID(s.ControllerID())).Service()
	}
	wait(func(done func(error)) {
		s.ChangeBroker(controller.BrokerSettingsChange{Broker: 1, Settings: map[string]*string{metadata.CleanerBackoff: value("700")}}, done)
	})
	wait(func(done func(error)) {
		s.ChangeGroup(controller.GroupSettingsChange{Group: "readers", Settings: map[string]*string{metadata.ConsumerSession: value("30000")}}, done)
	})
	write(ctx, c.Stream(), filepath.Join(dir, kind+".txt"), func(out io.Writer) {
		notes(ctx, w, n)
		datacompat.Broker(out, s)
	})
}

func wait(begin func(done func(error))) {
	done := make(chan error, 1)
	begin(func(err error) { done <- err })
	must(<-done)
}

// notes commits an offset as Kafka's clients do, with metadata.
func notes(ctx context.Context, w *servertest.Network, n int) {
	var seeds []string
	for id := range n {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		must(err)
		w.Server(wire.BrokerID(id + 1)).ServeKafka(ln)
		seeds = append(seeds, ln.Addr().String())
	}
	k, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
	must(err)
	defer k.Close()
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "flights", Partition: 1, At: 4, LeaderEpoch: -1, Metadata: "from the night shift"})
	for ctx.Err() == nil {
		r, err := kadm.NewClient(k).CommitOffsets(ctx, "kafka-readers", offsets)
		if err = errors.Join(err, r.Error()); err == nil {
			return
		}
		time.Sleep(100 * time.Millisecond) // wrong coordinator, or the brokers have not registered yet
	}
	must(ctx.Err())
}

// write creates topics, groups and transactions, dumps the state and the output of more to a file, and exits with a
// transaction open.
func write(ctx context.Context, c *stream.Client, contents string, more func(io.Writer)) {
	_, err := c.Create(ctx, stream.Topic{Name: "flights", Partitions: 3, Settings: topic.Settings{"retention.ms": "-1", "segment.bytes": "2000"}})
	must(err)
	_, err = c.Create(ctx, stream.Topic{Name: "latest", Partitions: 1, Partitioner: "fnv1a", Settings: topic.Settings{
		"cleanup.policy": "compact", "segment.bytes": "2000", "delete.retention.ms": "0",
	}})
	must(err)
	_, err = c.Create(ctx, stream.Topic{Name: "gone", Partitions: 2})
	must(err)
	for _, name := range []string{"flights", "latest"} {
		p, err := c.Producer(ctx, name, stream.ProducerOptions{BatchRecords: 5, Linger: time.Hour})
		must(err)
		for i := range 90 {
			_, err := p.SendAsync(ctx, record.Record{
				Key: fmt.Appendf(nil, "flight %d", i%11), Value: fmt.Appendf(nil, "%d: delayed by %d minutes", i, i*7%50), Timestamp: at(i), Headers: []record.Header{{Key: "from", Value: []byte("DTW")}},
			})
			must(err)
		}
		must(p.Flush(ctx))
		must(p.Close())
	}
	_, err = c.DeleteRecords(ctx, "flights", 2, 7)
	must(err)

	m, err := c.JoinGroup(ctx, "readers", stream.MemberOptions{Topics: []string{"flights"}, Reset: stream.ResetToEarliest})
	must(err)
	for n := 0; n < 40; {
		records, err := m.Fetch(ctx, 10)
		must(err)
		n += len(records)
	}
	must(m.Commit(ctx))
	must(m.Close())
	one, err := c.Consumer(ctx, stream.ConsumerOptions{ID: "dashboard", Topic: "latest", Reset: stream.ResetToEarliest})
	must(err)
	_, err = one.Fetch(ctx, 5)
	must(err)
	must(one.Commit(ctx))

	tx, err := c.TransactionalProducer(ctx, "copier", stream.TransactionOptions{Reads: one})
	must(err)
	payload := func(s string) record.Record {
		return record.Record{Key: []byte("flight 3"), Value: []byte(s), Timestamp: at(100)}
	}
	must(tx.Transact(ctx, func(t *stream.Transaction) error {
		_, err := one.Fetch(ctx, 3)
		return errors.Join(err, t.Append(ctx, "flights", payload("of a transaction that was committed")))
	}))
	transact(ctx, c, "aborted", payload("of a transaction that was aborted"))
	must(c.Transport().EndTransaction(ctx, begun["aborted"], false))
	transact(ctx, c, "undecided", payload("of a transaction that is undecided"))
	f, err := c.Topic(ctx, "flights")
	must(err)
	_, err = f.Append(ctx, payload("behind a transaction that is undecided"))
	must(err)
	time.Sleep(2 * time.Second) // wait for compaction
	out, err := os.Create(contents)
	must(err)
	more(out)
	must(datacompat.Log(ctx, out, c))
	must(out.Close())
	os.Exit(0)
}

// begun holds the initialized producers by transactional ID.
var begun = map[string]stream.ProducerID{}

// transact begins a transaction and writes a record immediately. A TransactionalProducer would buffer it.
func transact(ctx context.Context, c *stream.Client, id string, r record.Record) {
	self, err := c.Transport().BeginProducer(ctx, stream.ProducerID{Transactional: id, ID: -1, Epoch: -1}, time.Minute)
	must(err)
	begun[id] = self
	p := stream.Partition{Topic: "flights", ID: topic.Murmur2.Partition(r.Key, 3)}
	must(c.Transport().AddToTransaction(ctx, self, []stream.Partition{p}, ""))
	batch, err := record.V2.AppendFrames(nil, []record.Record{r}, record.Encoding{Timestamp: time.Now(), Transactional: true, Producer: &record.Producer{ID: self.ID, Epoch: self.Epoch}})
	must(err)
	must(c.Transport().ProduceInTransaction(ctx, self, p, batch))
}
