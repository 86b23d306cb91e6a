// Write creates the directories in LAYOUT-1.tgz, with the engine of commit 6ced999; see ../README.md.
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
	"slices"
	"strings"
	"time"

	"logbook/engine"
	"logbook/engine/broker"
	"logbook/engine/client"
	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/consumer"
	"logbook/engine/internal/datacompat"
	"logbook/engine/producer"
	"logbook/engine/record"
	"logbook/engine/replica"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

// Each directory is written by a separate process. Some exit without a clean shutdown.
func main() {
	dir := os.Args[1]
	if len(os.Args) == 2 {
		for _, kind := range []string{"logs", "embedded", "local", "broker", "cluster", "manual"} {
			cmd := exec.Command(os.Args[0], dir, kind)
			cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
			must(cmd.Run())
		}
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	kind := os.Args[2]
	out, err := os.Create(filepath.Join(dir, kind+".txt"))
	must(err)
	path := filepath.Join(dir, kind)
	switch kind {
	case "logs":
		must(os.Remove(out.Name()))
		logs(dir)
	case "embedded":
		embedded(ctx, path, out)
	case "local":
		local(ctx, path, out)
	case "broker":
		brokers(ctx, path, out, 1, "")()
	case "cluster":
		brokers(ctx, path, out, 3, "")
	case "manual":
		brokers(ctx, path, out, 3, "manual")()
	}
	must(out.Close())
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

func flight(i int) record.Record {
	return record.Record{
		Key: fmt.Appendf(nil, "flight %d", i%11), Value: fmt.Appendf(nil, "%d: delayed by %d minutes", i, i*7%50), Timestamp: at(i), Headers: []record.Header{{Key: "from", Value: []byte("DTW")}},
	}
}

// embedded writes an embedded log with a group, a standalone consumer and three topics.
func embedded(ctx context.Context, dir string, out io.Writer) {
	e, err := engine.Open(dir, engine.Options{Log: commitlog.Options{SegmentBytes: 2000}})
	must(err)
	for name, router := range map[string]topic.Router{"flights": topic.Murmur2, "latest": topic.FNV1a, "empty": topic.SHA256} {
		_, err := e.CreateTopic(name, 3, router)
		must(err)
		if name == "empty" {
			continue
		}
		p, err := e.Producer(name, producer.Options{BatchRecords: 5, Linger: time.Hour})
		must(err)
		for i := range 90 {
			_, err := p.SendAsync(ctx, flight(i))
			must(err)
		}
		must(p.Flush(ctx))
		must(p.Close())
	}
	latest, err := e.Topic("latest")
	must(err)
	for p := range latest.Partitions() {
		l, err := latest.Partition(p)
		must(err)
		_, err = l.Compact(0)
		must(err)
		must(l.AdvanceLogStart(l.StartOffset() + 3))
	}
	m, err := e.JoinGroup(ctx, "readers", engine.MemberOptions{Topics: []string{"flights"}, Reset: consumer.ResetToStart})
	must(err)
	for n := 0; n < 40; {
		records, err := m.Fetch(ctx, 10)
		must(err)
		n += len(records)
		must(m.Commit(ctx))
	}
	must(m.Close())
	one, err := e.Consumer("dashboard", "latest", 1, consumer.ResetToStart)
	must(err)
	_, err = one.Fetch(5)
	must(err)
	must(one.Commit())

	names, err := e.Topics()
	must(err)
	for _, name := range names {
		t, err := e.Topic(name)
		must(err)
		fmt.Fprintf(out, "topic %s by %s\n", name, t.Router().Name())
		for p := range t.Partitions() {
			l, err := t.Partition(p)
			must(err)
			must(datacompat.Records(out, fmt.Sprintf("%s/%d", name, p), l.StartOffset(), l.EndOffset(), l.Records(l.StartOffset())))
		}
	}
	for _, id := range [][2]string{{"dashboard", "latest"}, {"readers", "flights"}} {
		fmt.Fprintf(out, "group %s", id[0])
		for p := range 3 {
			offset, ok, err := e.Committed(id[0], id[1], p)
			must(err)
			if ok {
				fmt.Fprintf(out, " %s/%d=%d", id[1], p, offset)
			}
		}
		fmt.Fprintln(out)
	}
	must(e.Close())
}

// local writes the directory of an in-process cluster.
func local(ctx context.Context, dir string, out io.Writer) {
	c, err := cluster.Open(dir, cluster.Options{Acks: replica.AllActive})
	must(err)
	for id := range replica.BrokerID(3) {
		must(c.Start(id + 1))
	}
	must(c.CreateTopic("flights", 2, 2))
	for i := range 40 {
		_, err := c.Send(ctx, "flights", flight(i))
		must(err)
	}
	for p := range 2 {
		id := cluster.Partition{Topic: "flights", ID: p}
		s, err := c.Status(id)
		must(err)
		must(datacompat.Records(out, fmt.Sprint("flights/", p), 0, s.HighWatermark, c.Records(id, 0)))
	}
	must(c.Close())
}

// brokers writes the directories of networked brokers and returns a function that stops them.
func brokers(ctx context.Context, dir string, out io.Writer, n int, controller string) (stop func()) {
	addresses, listeners := map[replica.BrokerID]string{}, map[replica.BrokerID]net.Listener{}
	for id := replica.BrokerID(1); int(id) <= n; id++ {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		must(err)
		addresses[id], listeners[id] = ln.Addr().String(), ln
	}
	serving, cancel := context.WithCancel(context.Background())
	ended := make(chan error, n)
	all := map[replica.BrokerID]*broker.Broker{}
	var seeds []string
	for id, ln := range listeners {
		peers := map[replica.BrokerID]string{}
		for other, address := range addresses {
			if other != id {
				peers[other] = address
			}
		}
		path := dir
		if n > 1 {
			path = filepath.Join(dir, fmt.Sprint("broker-", id))
		}
		b, err := broker.Open(broker.Config{ID: id, Data: path, Peers: peers, Controller: controller, Acks: replica.AllActive, HealthEvery: 50 * time.Millisecond, Log: commitlog.Options{SegmentBytes: 2000}})
		must(err)
		go func() { ended <- b.Serve(serving, ln) }()
		all[id], seeds = b, append(seeds, ln.Addr().String())
	}
	c, err := client.New(client.Options{Brokers: seeds})
	must(err)
	time.Sleep(time.Second)
	for name, router := range map[string]string{"flights": "murmur2", "latest": "fnv1a"} {
		_, err := c.CreateTopic(ctx, wire.CreateTopic{Name: name, Partitions: 3, Replication: min(n, 2), Router: router})
		must(err)
		for i := range 90 {
			r := flight(i)
			_, err := c.Produce(ctx, name, client.AnyPartition, "all", wire.Record{Key: r.Key, Value: r.Value, Timestamp: r.Timestamp.UnixMilli(), Headers: []wire.Header{{Key: "from", Value: []byte("DTW")}}})
			must(err)
		}
	}
	m, err := c.JoinGroup(ctx, "readers", client.MemberOptions{Topics: []string{"flights"}})
	must(err)
	for n := 0; n < 40; {
		records, err := m.Fetch(ctx)
		must(err)
		n += len(records)
	}
	must(m.Commit(ctx))
	must(m.Close())
	must(c.ResetOffsets(ctx, "dashboard", wire.CommitOffset{Topic: "latest", Partition: 1, Offset: 5}))

	meta, err := c.Metadata(ctx)
	must(err)
	slices.SortFunc(meta.Topics, func(a, b wire.Topic) int { return strings.Compare(a.Name, b.Name) })
	for _, t := range meta.Topics {
		if t.Internal {
			continue
		}
		fmt.Fprintf(out, "topic %s by %s\n", t.Name, t.Router)
		for i, p := range t.Partitions {
			l, err := all[p.Leader].Node().Log(cluster.Partition{Topic: t.Name, ID: i})
			must(err)
			must(datacompat.Records(out, fmt.Sprintf("%s/%d", t.Name, i), l.StartOffset(), l.EndOffset(), l.Records(l.StartOffset())))
		}
	}
	groups, err := c.Groups(ctx)
	must(err)
	for _, name := range groups {
		g, err := c.Group(ctx, name)
		must(err)
		fmt.Fprintf(out, "group %s", name)
		for _, o := range g.Offsets {
			fmt.Fprintf(out, " %s/%d=%d", o.Topic, o.Partition, o.Offset)
		}
		fmt.Fprintln(out)
	}
	return func() {
		cancel()
		for range n {
			must(<-ended)
		}
	}
}
