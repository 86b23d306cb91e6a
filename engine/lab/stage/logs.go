package stage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"math"

	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// Held returns the record values that a broker's replica holds, including those above the high watermark. If the
// broker is down, they are read from its disk.
func (s *Stage) Held(id BrokerID, p Partition) []string {
	log, _ := s.checkReplica(id, p).readLog(p) // ignore the error: a broker without this replica has no values
	return log.values
}

// Fsynced returns the values in a broker's replica that would survive a power failure.
func (s *Stage) Fsynced(id BrokerID, p Partition) []string {
	log, _ := readDisk(s.checkReplica(id, p).disk.LosePower(), p) // ignore the error: a broker without this replica has no values
	return log.values
}

// Epochs returns the leader epochs in a broker's replica, each with its start offset.
func (s *Stage) Epochs(id BrokerID, p Partition) (epochs []commitlog.EpochStart) {
	for _, d := range s.Sums(id, p) {
		if n := len(epochs); n == 0 || epochs[n-1].Epoch != d.LeaderEpoch {
			epochs = append(epochs, commitlog.EpochStart{Epoch: d.LeaderEpoch, Start: d.BaseOffset})
		}
	}
	return epochs
}

// Sums returns a hash of each batch in a broker's replica, for checking that replicas hold the same bytes.
func (s *Stage) Sums(id BrokerID, p Partition) []commitlog.FrameDigest {
	log, err := s.checkReplica(id, p).readLog(p)
	if errors.Is(err, fs.ErrNotExist) {
		panic("stage: " + cmp.Or(s.describeUnknown(p), fmt.Sprintf("cannot read %v on broker %d, which has no replica of it on its disk", p, id)))
	}
	if err != nil {
		panic(fmt.Sprintf("stage: cannot read %v on broker %d: %v", p, id, err))
	}
	return log.digests
}

type logContents struct {
	values  []string
	digests []commitlog.FrameDigest
}

// readLog returns the contents of the broker's replica of p. It uses the broker's open log if there is one, and falls
// back to a copy of the broker's disk.
func (b *broker) readLog(p Partition) (logContents, error) {
	if b.up {
		if digests, err := b.service.FrameDigests(p, 0, math.MaxInt32); err == nil {
			return collectValues(b.service.LocalRecords(p), digests)
		}
	}
	return readDisk(b.disk.Kill(), p)
}

// readDisk reads a replica directly from a disk. Opening the log runs recovery, which may modify it, so disk must be a
// copy.
func readDisk(disk *vfs.Mem, p Partition) (logContents, error) {
	dir := topic.PartitionDir("data/topics/"+p.Topic, p.ID)
	if _, err := disk.ReadDir(dir); err != nil {
		return logContents{}, err
	}
	l, err := commitlog.Open(dir, commitlog.Options{FS: disk, SegmentBytes: segmentBytes})
	if err != nil {
		return logContents{}, err
	}
	defer l.Close()
	digests, err := l.FrameDigests(l.StartOffset(), math.MaxInt32)
	if err != nil {
		return logContents{}, err
	}
	return collectValues(l.Records(l.StartOffset()), digests)
}

func collectValues(records iter.Seq2[record.Record, error], digests []commitlog.FrameDigest) (logContents, error) {
	log := logContents{digests: digests}
	for r, err := range records {
		if err != nil {
			return log, err
		}
		log.values = append(log.values, string(r.Value))
	}
	return log, nil
}
