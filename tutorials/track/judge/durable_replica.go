package judge

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"logbook/engine/vfs"
)

// DurableReplica is the replica of build step 12, which stores its records in the log of lessons 02 to 04.
type DurableReplica interface {
	Replica
	// Sync makes the records that Log returns durable.
	Sync() error
}

// OpenReplica opens or creates a replica whose log is in dir.
type OpenReplica func(fsys vfs.FS, dir string, segmentBytes int64, id int) (DurableReplica, error)

const (
	replicaSegmentBytes = 64 // about two records, so that truncations span segments
	oldLeaderRecords    = 8  // the length of the log that writeOldLeader creates
)

// ReplicaPersists grades build step 12: replicas lose power, and restart with nothing but their files.
func ReplicaPersists(t *testing.T, open OpenReplica) {
	check(t, "records and their epochs survive a power failure", func() error {
		_, err := open.writeOldLeader(vfs.NewMem())
		return err
	})
	check(t, "truncation survives a power failure at any point", func() error {
		for shared := oldLeaderRecords - 1; shared >= 0; shared-- {
			if err := open.checkTruncation(shared); err != nil {
				return fmt.Errorf("a follower with %d records must truncate to offset %d: %w", oldLeaderRecords, shared, err)
			}
		}
		return nil
	})
	check(t, "any value and any epoch can be stored", open.checkEntries)
	check(t, "a cluster recovers from its files", func() error { return runScripts(300, drawFrom(recoverySteps), open.runOnDisks) })
}

func (open OpenReplica) openOn(disk *vfs.Mem, id int) (DurableReplica, error) {
	r, err := open(disk, "log", replicaSegmentBytes, id)
	if err != nil {
		return nil, fmt.Errorf("opening the replica: %w", err)
	}
	return r, nil
}

// syncAndVerify calls r.Sync, and verifies that a power failure would then leave exactly r's records on disk.
func (open OpenReplica) syncAndVerify(r DurableReplica, disk *vfs.Mem) error {
	defer nameCall("Sync and Open, with the records %v", r.Log())
	if err := r.Sync(); err != nil {
		return fmt.Errorf("calling Sync: %w", err)
	}
	restarted, err := open.openOn(disk.LosePower(), 0)
	if err != nil {
		return fmt.Errorf("after Sync and a power failure: %w", err)
	}
	if !slices.Equal(restarted.Log(), r.Log()) {
		return fmt.Errorf("the replica had %v when Sync returned, but has %v after a power failure", r.Log(), restarted.Log())
	}
	return nil
}

// writeOldLeader returns a replica that has stored oldLeaderRecords uncommitted records as the leader of epoch 1.
func (open OpenReplica) writeOldLeader(disk *vfs.Mem) (DurableReplica, error) {
	r, err := open.openOn(disk, 0)
	if err != nil {
		return nil, err
	}
	r.Lead(1, []int{0, 1})
	for i := range oldLeaderRecords {
		if _, err := r.Append(fmt.Sprint("v", i+1)); err != nil {
			return nil, fmt.Errorf("the leader rejects a write: %w", err)
		}
		if err := open.syncAndVerify(r, disk); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// checkEntries makes a follower store records that a careless encoding of the epoch would garble.
func (open OpenReplica) checkEntries() error {
	disk := vfs.NewMem()
	r, err := open.openOn(disk, 0)
	if err != nil {
		return err
	}

	entries := []Entry{{1, ""}, {12, "3 a:b,c|d/e;f=g-h\ti\n"}, {300, "zürich"}, {70_000, "v4"}}
	r.Follow(70_000, 1)
	for _, e := range entries {
		request, _ := r.Fetch()
		r.Apply(Answer{To: request, Entries: []Entry{e}})
		if err := open.syncAndVerify(r, disk); err != nil {
			return err
		}
	}
	return nil
}

// checkTruncation makes an old leader truncate to the offset shared and then copy a record from its successor.
func (open OpenReplica) checkTruncation(shared int) error {
	disk := vfs.NewMem()
	r, err := open.writeOldLeader(disk)
	if err != nil {
		return err
	}
	before := slices.Clone(r.Log())
	r.Follow(2, 1)
	request, _ := r.Fetch()
	r.Apply(Answer{To: request, Diverged: true, DivergedEpoch: min(shared, 1), DivergedEnd: shared})
	if len(r.Log()) != shared {
		return fmt.Errorf("it has %d records after Apply, want %d; finish step 11 first", len(r.Log()), shared)
	}

	var crashErr error
	disk.After = func(vfs.Op) { crashErr = cmp.Or(crashErr, open.checkInterruptedSync(disk, before, shared)) }
	err = open.syncAndVerify(r, disk)
	disk.After = nil
	if err := cmp.Or(err, crashErr); err != nil {
		return err
	}

	request, _ = r.Fetch()
	r.Apply(Answer{To: request, Entries: []Entry{{Epoch: 2, Value: "w1"}}})
	return open.syncAndVerify(r, disk)
}

// checkInterruptedSync verifies that any power failure now would leave a prefix of oldLog, at least minRecords long.
// A partial truncation is harmless: the follower is told to truncate again when it next fetches.
func (open OpenReplica) checkInterruptedSync(disk *vfs.Mem, oldLog []Entry, minRecords int) error {
	for crash := range disk.Crashes(0, nil) {
		r, err := open.openOn(crash.FS, 0)
		if err != nil {
			return fmt.Errorf("after a power failure during Sync: %w", err)
		}
		if log := r.Log(); len(log) < minRecords || !slices.Equal(log, oldLog[:min(len(log), len(oldLog))]) {
			return fmt.Errorf("a power failure during Sync leaves %v; want the first %d or more of its old records", log, minRecords)
		}
	}
	return nil
}

// runOnDisks runs a cluster script in which every crash is a power failure.
func (open OpenReplica) runOnDisks(script []replicaStep) error {
	var firstErr error
	report := func(err error) { firstErr = cmp.Or(firstErr, err) }
	var disks [3]*vfs.Mem
	var replicas [3]DurableReplica
	for id := range disks {
		disks[id] = vfs.NewMem()
		if replicas[id], firstErr = open.openOn(disks[id], id); firstErr != nil {
			return firstErr
		}
	}
	restart := func(id int, want []Entry) Replica {
		disks[id] = disks[id].LosePower()
		// The simulator cannot stop at an error here, so it finishes the script with the previous replica.
		if r, err := open.openOn(disks[id], id); err != nil {
			report(err)
		} else if !slices.Equal(r.Log(), want) {
			report(fmt.Errorf("replica %d had %v before a power failure, but restarts with %v", id, want, r.Log()))
		} else {
			replicas[id] = r
		}
		return syncingReplica{replicas[id], report}
	}
	report(newSimCluster(restart, recoverySteps).run(script))
	return firstErr
}

// A syncingReplica calls Sync after each method that can change the replica's log.
type syncingReplica struct {
	DurableReplica
	report func(error) // receives the result of each Sync
}

func (r syncingReplica) Append(value string) (offset int, err error) {
	offset, err = r.DurableReplica.Append(value)
	r.report(r.Sync())
	return offset, err
}

func (r syncingReplica) Apply(a Answer) {
	r.DurableReplica.Apply(a)
	r.report(r.Sync())
}
