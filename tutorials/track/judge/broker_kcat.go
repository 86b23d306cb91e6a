package judge

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/vfs"
)

// These checks cover what kcat relies on and franz-go does not.

// requiredVersions are the versions that the starter asks for.
var requiredVersions = map[kmsg.Key]int16{
	kmsg.ApiVersions: 0, kmsg.Metadata: 1, kmsg.Produce: 3, kmsg.Fetch: 4, kmsg.ListOffsets: 1,
}

// checkOpening sends the requests with which kcat begins. ApiVersions must list the given API keys.
func (c *brokerConn) checkOpening(kinds []kmsg.Key) error {
	for _, version := range []int16{3, 0} {
		q := &kmsg.ApiVersionsRequest{
			Version: version, ClientSoftwareName: "librdkafka", ClientSoftwareVersion: "2.0.2",
		}
		what := fmt.Sprint("ApiVersions v", version)
		err := ask(c, what, q, func(r *kmsg.ApiVersionsResponse) error {
			if version > 0 && r.ErrorCode == kerr.UnsupportedVersion.Code {
				return nil
			}
			return cmp.Or(kerr.ErrorForCode(r.ErrorCode), checkVersions(r, kinds))
		})
		if err != nil {
			return err
		}
	}

	q := &kmsg.MetadataRequest{Version: 1, Topics: []kmsg.MetadataRequestTopic{}}
	if err := ask(c, "Metadata for an empty list of topics", q, c.checkAddress); err != nil {
		return err
	}
	q.Topics = nil
	if err := ask(c, "Metadata for all topics", q, c.checkLeader); err != nil {
		return err
	}
	return c.findLeader()
}

func checkVersions(r *kmsg.ApiVersionsResponse, kinds []kmsg.Key) error {
	for _, kind := range kinds {
		want := requiredVersions[kind]
		listed := slices.ContainsFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return k.ApiKey == kind.Int16() && k.MinVersion <= want && want <= k.MaxVersion
		})
		if !listed {
			return fmt.Errorf("the response does not list version %d of %s", want, kind.Name())
		}
	}
	return nil
}

func (c *brokerConn) findLeader() error {
	q := &kmsg.MetadataRequest{Version: 1}
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: new("events")}}
	return ask(c, `Metadata for the topic "events"`, q, c.checkLeader)
}

func (c *brokerConn) checkAddress(r *kmsg.MetadataResponse) error {
	if len(r.Brokers) != 1 {
		return fmt.Errorf("the response lists %d brokers, want 1", len(r.Brokers))
	}

	b, want := r.Brokers[0], c.RemoteAddr().(*net.TCPAddr)
	local := slices.Contains([]string{"127.0.0.1", "localhost", "0.0.0.0"}, b.Host)
	if !local || int(b.Port) != want.Port {
		return fmt.Errorf("the broker has host %q and port %d, want %q and %d: clients connect to it",
			b.Host, b.Port, want.IP, want.Port)
	}
	return nil
}

func (c *brokerConn) checkLeader(r *kmsg.MetadataResponse) error {
	if len(r.Topics) != 1 || r.Topics[0].Topic == nil || len(r.Topics[0].Partitions) != 1 {
		return errWrongPartition
	}

	t, p := r.Topics[0], r.Topics[0].Partitions[0]
	if err := checkPartition(*t.Topic, p.Partition, cmp.Or(t.ErrorCode, p.ErrorCode)); err != nil {
		return err
	}
	if p.Leader != 1 {
		return fmt.Errorf("partition 0 is led by %d, want 1", p.Leader)
	}
	return c.checkAddress(r)
}

// checkFraming sends two requests in one write, and then one request in many.
func (c *brokerConn) checkFraming() error {
	const together = "two Metadata requests in one write"
	announce(together)
	q := &kmsg.MetadataRequest{Version: 1}
	if err := c.send(q, q); err != nil {
		return err
	}
	for _, id := range []int32{c.id - 1, c.id} {
		if err := c.receive(id, q.ResponseKind()); err != nil {
			return fmt.Errorf("%s: %w. Keep the bytes that follow a request", together, err)
		}
	}

	c.trickle = true
	if err := c.findLeader(); err != nil {
		return fmt.Errorf("%w. It was sent a byte at a time: "+
			"one Read may return only a part, so use io.ReadFull", err)
	}
	return nil
}

// expectLog verifies both ends of a broker's log, and fetches from each of the offsets.
func (c *brokerConn) expectLog(log recordList, offsets ...int) error {
	if err := c.expectOffset(-2, 0); err != nil {
		return err
	}
	if err := c.expectOffset(-1, int64(len(log))); err != nil {
		return err
	}

	for _, from := range offsets {
		if err := c.expectFetch(log, int64(from)); err != nil {
			return err
		}
	}
	return nil
}

func (c *brokerConn) checkEmptyLog() error { return c.expectLog(nil, 0, 100) }

// expectAppends adds batches to a broker that holds log, and reads at their edges and within them.
func (c *brokerConn) expectAppends(log recordList, batches ...recordList) error {
	for _, batch := range batches {
		start := len(log)
		log = append(log, batch...)

		base, err := c.produce(batch)
		if err != nil {
			return err
		}
		if base != int64(start) {
			return fmt.Errorf("a batch of %d records gets base offset %d, want %d",
				len(batch), base, start)
		}
		if err := c.expectLog(log, 0, start, start+len(batch)/2, len(log)-1); err != nil {
			return fmt.Errorf("after a batch of %d records: %w", len(batch), err)
		}
	}
	return nil
}

// checkBatches produces batches and reads them, also after a restart. A log that opens may pass
// Decode the rest of its file for each record, and Decode may print that. So the large records
// come first, and the many last.
func (s *brokerHarness) checkBatches() error {
	all := realisticBatches(1200)
	mixed, many, large, single := all[0], all[1], all[2], all[3]
	err := withConn(func(c *brokerConn) error {
		return c.expectAppends(nil, large, mixed, single)
	})(s)
	if err != nil {
		return err
	}

	if err := s.restart(); err != nil {
		return err
	}
	return withConn(func(c *brokerConn) error {
		log := slices.Concat(large, mixed, single)
		end := len(log)
		if err := c.expectLog(log, 0, 1, end-3, end, end+1); err != nil {
			return fmt.Errorf("after a restart: %w", err)
		}
		return c.expectAppends(log, many)
	})(s)
}

// slowDisk is a hook for vfs.Mem that makes concurrent writers overlap.
func slowDisk(vfs.Op) error {
	time.Sleep(time.Millisecond)
	return nil
}

func (s *brokerHarness) checkConcurrentProducers() error {
	const producers, batches, size = 4, 4, 2
	s.disk.Inject(slowDisk)

	var mu sync.Mutex
	stored := map[int64]recordList{} // by base offset
	errs := make([]error, producers)
	var wg sync.WaitGroup
	for p := range producers {
		run := withConn(func(c *brokerConn) error {
			for i := range batches {
				key := fmt.Appendf(nil, "producer %d, batch %d", p, i)
				batch := slices.Repeat(recordList{{Key: key, Value: key}}, size)
				base, err := c.produce(batch)
				if err != nil {
					return err
				}

				mu.Lock()
				stored[base] = batch
				mu.Unlock()
			}
			return nil
		})
		wg.Go(func() { errs[p] = run(s) })
	}
	wg.Wait()
	if err := cmp.Or(errs...); err != nil {
		return err
	}

	var log recordList
	for range producers * batches {
		batch, ok := stored[int64(len(log))]
		if !ok {
			return fmt.Errorf("%d producers write batches of %d records at once, and none gets "+
				"base offset %d: guard the log with a mutex", producers, size, len(log))
		}
		log = append(log, batch...)
	}
	return withConn(func(c *brokerConn) error { return c.expectLog(log, 0) })(s)
}
