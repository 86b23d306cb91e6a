package kafkadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/topic"
)

// kraftMetadata is the topic and quorum state from Kafka's KRaft metadata log.
type kraftMetadata struct {
	topics  map[topic.ID]*kraftTopic
	brokers []int32 // all that have registered
	// groupSettings is by group, and brokerSettings by broker ID, with "" for the whole cluster.
	groupSettings, brokerSettings map[string]topic.Settings
	// controllers is the number of voters in the KRaft quorum, or 0 if unknown.
	controllers      int
	controller       int32     // the first voter's ID
	partitionVersion uint64    // schema version of the latest PartitionRecord
	epoch            int32     // the metadata log's latest leader epoch
	shareVersion     int16     // the level of the feature share.version, which enables share groups
	lastWrite        time.Time // of the last record, which a running Kafka writes twice a second
	hasLog           bool      // the directory contains a metadata log
}

type kraftTopic struct {
	id       topic.ID
	name     string
	settings map[string]string
	epochs   map[int32]int32 // each partition's leader epoch
	// inSync has each partition's ISR. Kafka empties an ISR when its last member stops (KIP-966);
	// that member stays here.
	inSync map[int32][]int32
}

func (d *kraftMetadata) byName(name string) *kraftTopic {
	for _, t := range d.topics {
		if t.name == name {
			return t
		}
	}
	return nil
}

// readMetadata loads the latest KRaft snapshot and replays the metadata log after it. This works for both brokers and
// controllers.
func readMetadata(dir string) (*kraftMetadata, error) {
	d := &kraftMetadata{
		topics:        map[topic.ID]*kraftTopic{},
		groupSettings: map[string]topic.Settings{}, brokerSettings: map[string]topic.Settings{},
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return d, nil
	}
	if err != nil {
		return nil, &LayoutError{Path: dir, Reason: err.Error()}
	}
	snapshot, after := "", int64(0)
	for _, e := range entries { // the entries are sorted by file name, which is also offset order
		end := int64(0)
		if n, _ := fmt.Sscanf(e.Name(), "%020d-", &end); n == 1 && strings.HasSuffix(e.Name(), ".checkpoint") {
			snapshot, after = filepath.Join(dir, e.Name()), end
		}
	}
	if snapshot != "" {
		data, err := os.ReadFile(snapshot)
		if err != nil {
			return nil, &LayoutError{Path: snapshot, Reason: err.Error()}
		}
		frames, err := record.ParseAll(record.V2, data)
		if err != nil {
			return nil, &LayoutError{Path: snapshot, Reason: err.Error()}
		}
		for _, f := range frames {
			if err := d.applyBatch(f, 0); err != nil {
				return nil, &LayoutError{Path: snapshot, Reason: err.Error()}
			}
		}
	}
	log, err := commitlog.OpenReadOnly(nil, dir, 0)
	if _, none := errors.AsType[*commitlog.NotALogError](err); none {
		return d, nil
	}
	if err != nil {
		return nil, err
	}
	defer log.Close()
	d.hasLog = true
	after = max(after, log.StartOffset())
	for in, err := log.NewReader(after); ; {
		var f record.Frame
		if err == nil {
			f, err = in.Next()
		}
		if err == io.EOF {
			return d, nil
		}
		if err != nil {
			return nil, err
		}
		if err := d.applyBatch(f, after); err != nil {
			return nil, &LayoutError{Path: dir, Reason: err.Error()}
		}
	}
}

// controlBatch is the control flag in a batch's attributes.
const controlBatch = 1 << 5

// applyBatch applies a batch's metadata records at or after minOffset.
func (d *kraftMetadata) applyBatch(f record.Frame, minOffset int64) error {
	d.epoch, d.lastWrite = max(d.epoch, f.LeaderEpoch), later(d.lastWrite, f.MaxTimestamp)
	control := f.Attributes.Control()
	f.Attributes &^= controlBatch // record.Iterator skips control batches, so clear the flag to read this one
	var it record.Iterator
	for it.Reset(f); it.Next(); {
		r := it.Record()
		if control {
			d.applyControlRecord(r)
			continue
		}
		if r.Offset < minOffset {
			continue
		}
		if err := d.applyRecord(r.Value); err != nil {
			return fmt.Errorf("metadata record at offset %d: %w", r.Offset, err)
		}
	}
	return it.Err()
}

// Types of the KRaft control records that list the voters.
const (
	leaderChange = 2
	kraftVoters  = 6
)

// applyControlRecord reads the voters from a LeaderChange or KRaftVoters record.
func (d *kraftMetadata) applyControlRecord(r record.Record) {
	if len(r.Key) != 4 || len(r.Value) < 2 {
		return
	}
	c := decoder{rest: r.Value[2:]} // skip the version
	switch binary.BigEndian.Uint16(r.Key[2:]) {
	case leaderChange:
		c.int32() // skip the leader ID
	case kraftVoters:
	default:
		return
	}
	n, first := c.varint(), c.int32()
	if c.err == nil && n > 1 {
		d.controllers, d.controller = int(n-1), first
	}
}

// API keys of the KRaft metadata records that this package handles.
const (
	registerBrokerRecord  = 0
	topicRecord           = 2
	partitionRecord       = 3
	configRecord          = 4
	partitionChangeRecord = 5
	removeTopicRecord     = 9
	featureLevelRecord    = 12

	topicResource  = 2 // this and the next two are values of a ConfigRecord's ResourceType
	brokerResource = 4
	groupResource  = 32

	isrTag    = 0 // tag of a PartitionChangeRecord's Isr field
	leaderTag = 1 // tag of a PartitionChangeRecord's Leader field
)

var errTruncated = errors.New("the record is truncated: a field extends past its last byte")

// applyRecord applies a metadata record. The frame version, API key and record version are varints, followed by the
// fields in Kafka's flexible encoding (KIP-482).
func (d *kraftMetadata) applyRecord(value []byte) error {
	c := decoder{rest: value}
	c.varint()
	kind, version := c.varint(), c.varint()
	switch kind {
	case registerBrokerRecord:
		if id := c.int32(); !slices.Contains(d.brokers, id) {
			d.brokers = append(d.brokers, id)
		}
	case topicRecord:
		t := &kraftTopic{name: c.compactString(), settings: map[string]string{}, epochs: map[int32]int32{}}
		t.inSync = map[int32][]int32{}
		t.id = c.uuid()
		if c.err == nil {
			d.topics[t.id] = t
		}
	case removeTopicRecord:
		delete(d.topics, c.uuid())
	case featureLevelRecord:
		name, level := c.compactString(), int16(binary.BigEndian.Uint16(c.bytes(2)))
		if name == "share.version" {
			d.shareVersion = level
		}
	case partitionRecord:
		id, of := c.int32(), c.uuid()
		c.int32s() // skip Replicas
		isr := c.int32s()
		c.int32s() // skip RemovingReplicas
		c.int32s() // skip AddingReplicas
		c.int32()  // skip the leader ID
		epoch := c.int32()
		if t := d.topics[of]; t != nil && c.err == nil {
			t.epochs[id], t.inSync[id] = epoch, isr
			d.partitionVersion = version
		}
	case partitionChangeRecord:
		id, of := c.int32(), c.uuid()
		for n := c.varint(); n > 0 && c.err == nil; n-- {
			tag := c.varint()
			data := c.bytes(c.varint())
			// Every leader change bumps the epoch, including a change to no leader.
			if t := d.topics[of]; t != nil && c.err == nil && tag == leaderTag && len(data) == 4 && int32(binary.BigEndian.Uint32(data)) != noLeaderChange {
				t.epochs[id]++
			}
			if t := d.topics[of]; t != nil && c.err == nil && tag == isrTag {
				if isr := (&decoder{rest: data}).int32s(); len(isr) > 0 {
					t.inSync[id] = isr
				}
			}
		}
	case configRecord:
		kind, resource, name := c.bytes(1), c.compactString(), c.compactString()
		setting, set := c.compactNullableString()
		if c.err != nil {
			return c.err
		}
		if settings := d.settingsOf(kind[0], resource); settings != nil {
			delete(settings, name)
			if set {
				settings[name] = setting
			}
		}
	}
	return c.err
}

// settingsOf returns the map that holds a resource's settings, or nil if they are not kept.
func (d *kraftMetadata) settingsOf(kind byte, name string) map[string]string {
	var all map[string]topic.Settings
	switch kind {
	case topicResource:
		if t := d.byName(name); t != nil {
			return t.settings
		}
	case brokerResource:
		all = d.brokerSettings
	case groupResource:
		all = d.groupSettings
	}

	if all != nil && all[name] == nil {
		all[name] = topic.Settings{}
	}
	return all[name]
}

// noLeaderChange is the Leader value of a PartitionChangeRecord that keeps the leader.
const noLeaderChange = -2

// decoder reads Kafka's binary encodings. It remembers the first error, so callers check once after reading all
// fields.
type decoder struct {
	rest []byte
	err  error
}

func (f *decoder) varint() uint64 {
	v, n := binary.Uvarint(f.rest)
	if n <= 0 {
		f.err = errTruncated
		f.rest = nil
		return 0
	}
	f.rest = f.rest[n:]
	return v
}

func (f *decoder) bytes(n uint64) []byte {
	if f.err != nil || n > uint64(len(f.rest)) {
		f.err = errTruncated
		return make([]byte, min(n, 16))
	}
	b := f.rest[:n]
	f.rest = f.rest[n:]
	return b
}

func (f *decoder) int32() int32 { return int32(binary.BigEndian.Uint32(f.bytes(4))) }

// int32s reads a compact array.
func (f *decoder) int32s() (all []int32) {
	for n := f.varint(); n > 1 && f.err == nil; n-- {
		all = append(all, f.int32())
	}
	return all
}

func (f *decoder) int64() int64 { return int64(binary.BigEndian.Uint64(f.bytes(8))) }

func (f *decoder) uuid() topic.ID { return topic.ID(slices.Clone(f.bytes(16))) }

func (f *decoder) compactNullableString() (string, bool) {
	n := f.varint()
	if n == 0 {
		return "", false
	}
	return string(f.bytes(n - 1)), true
}

func (f *decoder) compactString() string {
	s, _ := f.compactNullableString()
	return s
}
