package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sort"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/vfs"
)

// bareBroker is a minimal broker that serves as the baseline. It assigns offsets, writes batches to a file, fsyncs if
// the topic has flush.messages=1, and serves fetches from the file. It has no validation, recovery or groups.
type bareBroker struct {
	dir  string
	port int32

	mu     sync.Mutex
	topics map[string][]*barePartition
}

// barePartition is a file of batches.
type barePartition struct {
	name   string
	synced bool

	mu    sync.Mutex
	file  vfs.File
	ends  []batchEnd
	grown chan struct{} // closed on the next append
}

// batchEnd marks where a batch ends: the next offset, and the next byte position in the partition file.
type batchEnd struct{ offset, position int64 }

// initialFileBytes is the initial size of a partition file. It is large so that appends do not grow the file, which would
// make fsync slower.
const initialFileBytes = 16 << 30

func serveBare(dir, address string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return newBareBroker(dir, l).serve(l)
}

func newBareBroker(dir string, l net.Listener) *bareBroker {
	return &bareBroker{dir: dir, port: int32(l.Addr().(*net.TCPAddr).Port), topics: map[string][]*barePartition{}}
}

func (b *bareBroker) serve(l net.Listener) error {
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer c.Close()
			if err := b.serveConn(c.(*net.TCPConn)); err != nil && err != io.EOF {
				fmt.Fprintln(os.Stderr, "bare broker:", err)
			}
		}()
	}
}

// supportedVersions holds the minimum and maximum version of each supported API. Flexible versions (KIP-482) are not
// supported.
var supportedVersions = map[kmsg.Key][2]int16{
	kmsg.Produce: {3, 8}, kmsg.Fetch: {4, 11}, kmsg.ListOffsets: {1, 5}, kmsg.Metadata: {0, 8}, kmsg.ApiVersions: {0, 2},
	kmsg.CreateTopics: {0, 4}, kmsg.DeleteTopics: {0, 3}, kmsg.InitProducerID: {0, 1},
}

// serveConn handles a connection's requests sequentially.
func (b *bareBroker) serveConn(c *net.TCPConn) error {
	r := bufio.NewReaderSize(c, 64<<10)
	files := map[*barePartition]*os.File{} // per connection, because sendfile advances the file position
	defer func() {
		for _, f := range files {
			f.Close()
		}
	}()
	var request, reply []byte
	for {
		var size [4]byte
		if _, err := io.ReadFull(r, size[:]); err != nil {
			return err
		}
		n := int(binary.BigEndian.Uint32(size[:]))
		if cap(request) < n {
			request = make([]byte, 2*n)
		}
		request = request[:n]
		if _, err := io.ReadFull(r, request); err != nil {
			return err
		}
		if n < 10 {
			return fmt.Errorf("the request has %d bytes, too few for a request header", n)
		}
		key, version := int16(binary.BigEndian.Uint16(request)), int16(binary.BigEndian.Uint16(request[2:]))
		reply = append(append(reply[:0], 0, 0, 0, 0), request[4:8]...) // size placeholder and correlation ID
		body := request[10:]
		if name := int16(binary.BigEndian.Uint16(request[8:])); name > 0 {
			body = body[name:]
		}
		q := kmsg.RequestForKey(key)
		versions, known := supportedVersions[kmsg.Key(key)]
		var a kmsg.Response
		var send *fileRange
		switch {
		case !known:
			return fmt.Errorf("unsupported API key %d", key)
		case version > versions[1] && kmsg.Key(key) == kmsg.ApiVersions:
			v := b.versions()
			v.ErrorCode = kerr.UnsupportedVersion.Code
			a, version = v, 0
		default:
			q.SetVersion(version)
			if err := q.ReadFrom(body); err != nil {
				return fmt.Errorf("decoding a request with API key %d, version %d: %w", key, version, err)
			}
			var err error
			if a, send, err = b.handleRequest(q); err != nil {
				return err
			}
		}
		a.SetVersion(version)
		reply = a.AppendTo(reply)
		length := 0
		if send != nil { // the records are sent separately, so fill in their length, which ends the encoded response
			length = int(send.to - send.from)
			binary.BigEndian.PutUint32(reply[len(reply)-4:], uint32(length))
		}
		binary.BigEndian.PutUint32(reply, uint32(len(reply)-4+length))
		if _, err := c.Write(reply); err != nil {
			return err
		}
		if send != nil {
			if err := send.copyTo(c, files); err != nil {
				return err
			}
		}
	}
}

func (b *bareBroker) handleRequest(q kmsg.Request) (kmsg.Response, *fileRange, error) {
	switch q := q.(type) {
	case *kmsg.ApiVersionsRequest:
		return b.versions(), nil, nil
	case *kmsg.MetadataRequest:
		return b.metadata(q), nil, nil
	case *kmsg.CreateTopicsRequest:
		a, err := b.create(q)
		return a, nil, err
	case *kmsg.DeleteTopicsRequest:
		return b.remove(q), nil, nil
	case *kmsg.InitProducerIDRequest:
		a := q.ResponseKind().(*kmsg.InitProducerIDResponse)
		a.ProducerID = time.Now().UnixNano()
		return a, nil, nil
	case *kmsg.ListOffsetsRequest:
		return b.offsets(q), nil, nil
	case *kmsg.ProduceRequest:
		a, err := b.produce(q)
		return a, nil, err
	case *kmsg.FetchRequest:
		a, part := b.fetch(q)
		return a, part, nil
	}
	return nil, nil, fmt.Errorf("unsupported request %T", q)
}

func (b *bareBroker) versions() *kmsg.ApiVersionsResponse {
	a := kmsg.NewPtrApiVersionsResponse()
	for key, v := range supportedVersions {
		k := kmsg.NewApiVersionsResponseApiKey()
		k.ApiKey, k.MinVersion, k.MaxVersion = int16(key), v[0], v[1]
		a.ApiKeys = append(a.ApiKeys, k)
	}
	return a
}

func (b *bareBroker) metadata(q *kmsg.MetadataRequest) *kmsg.MetadataResponse {
	a := q.ResponseKind().(*kmsg.MetadataResponse)
	self := kmsg.NewMetadataResponseBroker()
	self.NodeID, self.Host, self.Port, a.ControllerID = 1, "127.0.0.1", b.port, 1
	a.Brokers = append(a.Brokers, self)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range q.Topics {
		rt := kmsg.NewMetadataResponseTopic()
		rt.Topic = t.Topic
		if b.topics[*t.Topic] == nil {
			rt.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		for i := range b.topics[*t.Topic] {
			rp := kmsg.NewMetadataResponseTopicPartition()
			rp.Partition, rp.Leader, rp.LeaderEpoch, rp.Replicas, rp.ISR = int32(i), 1, 0, []int32{1}, []int32{1}
			rt.Partitions = append(rt.Partitions, rp)
		}
		a.Topics = append(a.Topics, rt)
	}
	return a
}

func (b *bareBroker) create(q *kmsg.CreateTopicsRequest) (*kmsg.CreateTopicsResponse, error) {
	a := q.ResponseKind().(*kmsg.CreateTopicsResponse)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range q.Topics {
		synced := false
		for _, c := range t.Configs {
			synced = synced || c.Name == "flush.messages" && c.Value != nil && *c.Value == "1"
		}
		for i := range int(t.NumPartitions) {
			p := &barePartition{name: filepath.Join(b.dir, t.Topic+"-"+strconv.Itoa(i)), synced: synced, ends: []batchEnd{{}}, grown: make(chan struct{})}
			var err error
			if p.file, err = vfs.OS.Create(p.name); err == nil {
				err = p.file.Truncate(initialFileBytes)
			}
			if err != nil {
				return nil, err
			}
			b.topics[t.Topic] = append(b.topics[t.Topic], p)
		}
		rt := kmsg.NewCreateTopicsResponseTopic()
		rt.Topic = t.Topic
		a.Topics = append(a.Topics, rt)
	}
	return a, nil
}

func (b *bareBroker) remove(q *kmsg.DeleteTopicsRequest) *kmsg.DeleteTopicsResponse {
	a := q.ResponseKind().(*kmsg.DeleteTopicsResponse)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, name := range q.TopicNames {
		for _, p := range b.topics[name] {
			_ = p.file.Close()
			_ = os.Remove(p.name)
		}
		delete(b.topics, name)
		rt := kmsg.NewDeleteTopicsResponseTopic()
		rt.Topic = &name
		a.Topics = append(a.Topics, rt)
	}
	return a
}

func (b *bareBroker) partition(topic string, i int32) *barePartition {
	b.mu.Lock()
	defer b.mu.Unlock()
	if all := b.topics[topic]; int(i) < len(all) {
		return all[i]
	}
	return nil
}

func (b *bareBroker) offsets(q *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsResponse {
	a := q.ResponseKind().(*kmsg.ListOffsetsResponse)
	for _, t := range q.Topics {
		rt := kmsg.NewListOffsetsResponseTopic()
		rt.Topic = t.Topic
		for _, at := range t.Partitions {
			rp := kmsg.NewListOffsetsResponseTopicPartition()
			rp.Partition, rp.Offset, rp.LeaderEpoch = at.Partition, 0, 0
			if p := b.partition(t.Topic, at.Partition); p == nil {
				rp.ErrorCode = kerr.UnknownTopicOrPartition.Code
			} else if at.Timestamp == -1 { // latest offset
				p.mu.Lock()
				rp.Offset = p.ends[len(p.ends)-1].offset
				p.mu.Unlock()
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		a.Topics = append(a.Topics, rt)
	}
	return a
}

func (b *bareBroker) produce(q *kmsg.ProduceRequest) (*kmsg.ProduceResponse, error) {
	a := q.ResponseKind().(*kmsg.ProduceResponse)
	for _, t := range q.Topics {
		rt := kmsg.NewProduceResponseTopic()
		rt.Topic = t.Topic
		for _, of := range t.Partitions {
			rp := kmsg.NewProduceResponseTopicPartition()
			rp.Partition = of.Partition
			if p := b.partition(t.Topic, of.Partition); p == nil {
				rp.ErrorCode = kerr.UnknownTopicOrPartition.Code
			} else if base, err := p.append(of.Records); err == nil {
				rp.BaseOffset = base
			} else {
				return nil, err
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		a.Topics = append(a.Topics, rt)
	}
	return a, nil
}

// append sets the batch's base offset and leader epoch in place, and writes it.
func (p *barePartition) append(batch []byte) (base int64, err error) {
	if len(batch) < 61 {
		return 0, fmt.Errorf("the batch has %d bytes, too few for its 61-byte header", len(batch))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	end := p.ends[len(p.ends)-1]
	binary.BigEndian.PutUint64(batch, uint64(end.offset))
	binary.BigEndian.PutUint32(batch[12:], 0)
	if _, err = p.file.WriteAt(batch, end.position); err == nil && p.synced {
		err = p.file.Sync()
	}
	p.ends = append(p.ends, batchEnd{end.offset + int64(binary.BigEndian.Uint32(batch[57:])), end.position + int64(len(batch))})
	close(p.grown)
	p.grown = make(chan struct{})
	return end.offset, err
}

// fileRange is a byte range of a partition file to send.
type fileRange struct {
	partition *barePartition
	from, to  int64
}

// fetch waits for records and returns those of the first partition that has any. Clients fetch again for the other
// partitions.
func (b *bareBroker) fetch(q *kmsg.FetchRequest) (*kmsg.FetchResponse, *fileRange) {
	a := q.ResponseKind().(*kmsg.FetchResponse)
	timeout := time.After(time.Duration(q.MaxWaitMillis) * time.Millisecond)
	for {
		grown := make(<-chan struct{})
		for _, t := range q.Topics {
			for _, at := range t.Partitions {
				p := b.partition(t.Topic, at.Partition)
				if p == nil {
					continue
				}
				part, end, more := p.findRange(at.FetchOffset, int64(at.PartitionMaxBytes))
				grown = more
				if part == nil {
					continue
				}
				rp := kmsg.NewFetchResponseTopicPartition()
				rp.Partition, rp.HighWatermark, rp.LastStableOffset, rp.LogStartOffset, rp.RecordBatches = at.Partition, end, end, 0, []byte{}
				rt := kmsg.NewFetchResponseTopic()
				rt.Topic, rt.Partitions = t.Topic, append(rt.Partitions, rp)
				a.Topics = append(a.Topics, rt)
				return a, part
			}
		}
		select {
		case <-grown:
		case <-timeout:
			return a, nil
		}
	}
}

// findRange returns the byte range of the batches starting at offset, up to maxBytes but always at least one batch.
// The range is nil if offset is at the log end.
func (p *barePartition) findRange(offset, maxBytes int64) (part *fileRange, end int64, grown <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.ends[len(p.ends)-1]
	if offset >= last.offset {
		return nil, last.offset, p.grown
	}
	first := sort.Search(len(p.ends), func(i int) bool { return p.ends[i].offset > offset })
	from := p.ends[first-1].position
	until := sort.Search(len(p.ends), func(i int) bool { return p.ends[i].position > from+maxBytes }) - 1
	return &fileRange{partition: p, from: from, to: p.ends[max(first, until)].position}, last.offset, p.grown
}

// copyTo sends the range, using sendfile if available.
func (s *fileRange) copyTo(c *net.TCPConn, files map[*barePartition]*os.File) error {
	f := files[s.partition]
	if f == nil {
		var err error
		if f, err = os.Open(s.partition.name); err != nil {
			return err
		}
		files[s.partition] = f
	}
	if _, err := f.Seek(s.from, io.SeekStart); err != nil {
		return err
	}
	_, err := io.CopyN(c, f, s.to-s.from)
	return err
}
