package commitlog_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// These tests compare a repair with a plain start, at the crash states of crash_test.go and of a broker's journal. Each
// state is checked as it is, and with one file corrupted:
//
//   - Planning changes nothing.
//   - The repaired log has every record that a plain start can read, and no record with other content.
//   - The plan reports as lost every record that is gone, and none that remains. The exception is the end of the log
//     beyond the sync mark, where nothing distinguishes corruption from a torn write.
//   - Without corruption, nothing is lost, and the log is the same as after a plain start.
//   - The repaired log passes Verify and needs no further repair.

// contents is what a client can read from a log.
type contents struct {
	start, end int64
	values     map[int64]string
}

// startAndRead starts as a broker does and reads each log from every offset, so that it also gets the records behind a
// corrupt one. A log that does not open is missing from the result, and its error is returned.
func startAndRead(disk *vfs.Mem, dirs []string, opt commitlog.Options) (map[string]contents, error) {
	if err := vfs.ReplayDamagedJournal(disk, "data", commitlog.JournalDamaged(disk, nil)); err != nil {
		return nil, err
	}
	all := map[string]contents{}
	var problems []error
	for _, dir := range dirs {
		opt.FS = disk
		l, err := commitlog.Open(dir, opt)
		if err != nil {
			problems = append(problems, err)
			continue
		}
		c := contents{l.StartOffset(), l.EndOffset(), map[int64]string{}}
		for from := c.start; from < c.end; from++ {
			for r, err := range l.Records(from) {
				if err != nil {
					break
				}
				c.values[r.Offset], from = string(r.Key)+"="+string(r.Value), max(from, r.Offset)
			}
		}
		all[dir] = c
		problems = append(problems, l.Close())
	}
	return all, errors.Join(problems...)
}

// repairCheck checks the repair of a set of logs at crash states.
type repairCheck struct {
	t    *testing.T
	root string // the directory whose files may be corrupted
	dirs []string
	opt  commitlog.Options

	mu                                 sync.Mutex
	rng                                *rand.Rand
	points, states, repaired, refusals int
}

// atEachCrash returns a hook for Mem.After. By default it samples both the operations and their crash states, and with
// the exhaustive tag only the states. allStates is the limit for "make crash".
func (c *repairCheck) atEachCrash(disk *vfs.Mem, allStates int) func(vfs.Op) {
	step, limit := 5, 3
	switch {
	case enumerateAll:
		step, limit = 1, allStates
	case testmode.Exhaustive:
		step, limit = 1, 6
	}
	return func(op vfs.Op) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.t.Failed() || op.N%step != 0 {
			return
		}
		c.points++
		for crash := range disk.Crashes(limit, c.rng) {
			c.states++
			if err := c.checkState(crash.FS); err != nil {
				c.t.Errorf("violation after %s (on disk: %s): %v", op, crash.What, err)
				return
			}
		}
	}
}

func (c *repairCheck) report() {
	fmt.Printf("%s: %d points, %d states, %d repairs, %d refusals, %s\n", c.t.Name(), c.points, c.states, c.repaired, c.refusals, verdict(c.t))
	require.Greater(c.t, c.repaired, c.refusals)
}

func (c *repairCheck) checkState(crashed *vfs.Mem) error {
	want, err := startAndRead(crashed.Kill(), c.dirs, c.opt)
	if err != nil {
		return fmt.Errorf("a plain start fails: %w", err)
	}
	got, _, err := c.repair(crashed.Kill())
	if err != nil {
		return err
	}
	for dir, r := range got {
		w := want[dir]
		// A repair may keep more in a legacy format, if records were fsynced before the sync mark was torn.
		if c.opt.Format != record.V2 && r.end > w.end {
			maps.DeleteFunc(r.values, func(offset int64, _ string) bool { return offset >= w.end })
			r.end = w.end
		}
		if len(r.lost) > 0 || r.start != w.start || r.end != w.end || !maps.Equal(r.values, w.values) {
			return fmt.Errorf("%s is %+v after a repair, but %+v after a plain start", dir, r, w)
		}
	}
	if len(got) < len(c.dirs) && len(want[c.dirs[0]].values) > 0 {
		return errors.New("the repair refuses a log that is not corrupt")
	}
	disk := crashed.Kill()
	if damage := c.corrupt(disk); damage != "" {
		// A repair may refuse a log that still opens if its format has no checksums, or if it cannot find the journal.
		mayRefuse := c.opt.Format != record.V2 || strings.Contains(damage, "/"+commitlog.LockName+" ")
		if err := c.checkCorrupted(disk, crashed, want, mayRefuse); err != nil {
			return fmt.Errorf("%s: %w", damage, err)
		}
	}
	return nil
}

// corrupt damages a random file and describes the damage.
func (c *repairCheck) corrupt(disk *vfs.Mem) string {
	files := disk.Files(c.root)
	segments := slices.DeleteFunc(slices.Clone(files), func(f string) bool { return filepath.Ext(f) != ".log" })
	if c.rng.IntN(2) == 0 {
		files = segments
	}
	if len(files) == 0 {
		return ""
	}
	name, kind := files[c.rng.IntN(len(files))], c.rng.IntN(4)
	data, err := vfs.ReadFile(disk, name, 1<<20)
	require.NoError(c.t, err)
	used := len(strings.TrimRight(string(data), "\x00"))
	if kind == 0 || used == 0 {
		require.NoError(c.t, disk.Remove(name))
		return name + " deleted"
	}
	at := c.rng.IntN(used)
	// Without checksums, a flipped bit changes a record undetectably, so the legacy formats get only truncations.
	if kind == 1 || (c.opt.Format != record.V2 && filepath.Ext(name) == ".log") {
		if c.opt.Format != record.V2 && isCompactingTo(disk, name, at) {
			return "" // the result could not be told from the compacted segment
		}
		disk.Edit(name, func(b []byte) []byte { return b[:at] })
		return fmt.Sprintf("%s truncated to %d bytes", name, at)
	}
	mask := byte(1) << c.rng.IntN(8)
	if kind == 2 {
		mask = 0xa5 // more than the journal can correct
	}
	disk.Edit(name, func(b []byte) []byte { b[at] ^= mask; return b })
	return fmt.Sprintf("%s has the bits %#x flipped at byte %d", name, mask, at)
}

// isCompactingTo reports whether the checkpoint announces a compacted replacement of the given size for a segment file.
func isCompactingTo(disk *vfs.Mem, name string, size int) bool {
	data, _ := vfs.ReadFile(disk, filepath.Join(filepath.Dir(name), "checkpoint"), 1<<20) // without one, there is no compaction
	for _, m := range announcedSize.FindAllStringSubmatch(string(data), -1) {
		if base, _ := strconv.ParseInt(m[1], 10, 64); filepath.Base(name) == commitlog.SegmentName(base)+".log" {
			return m[2] == strconv.Itoa(size)
		}
	}
	return false
}

var announcedSize = regexp.MustCompile(`"base_offset":\s*(\d+),[^}]*"compacted_bytes":\s*(\d+)`)

// checkCorrupted checks the repair of a corrupted copy of intact, whose logs hold the records in written.
func (c *repairCheck) checkCorrupted(disk, intact *vfs.Mem, written map[string]contents, mayRefuse bool) error {
	plain, _ := startAndRead(disk.Kill(), c.dirs, c.opt) // corruption may keep any log from opening
	got, refused, err := c.repair(disk)
	if err != nil {
		return err
	}
	c.refusals += refused
	for dir, p := range plain {
		if _, planned := got[dir]; !planned && len(p.values) > 0 && !mayRefuse {
			return fmt.Errorf("%s opens, but the repair refuses it", dir)
		}
	}
	for dir, r := range got {
		for offset := range plain[dir].values {
			if _, kept := r.values[offset]; !kept {
				return fmt.Errorf("%s: a plain start reads offset %d, but the repair drops it: %+v", dir, offset, r.plan)
			}
		}
		synced := int64(0)
		if x, err := commitlog.Inspect(intact, dir); err == nil {
			synced = x.MarkNext
		}
		for offset, want := range written[dir].values {
			value, kept := r.values[offset]
			switch unsynced := offset >= r.end && offset >= synced; {
			case kept && value != want:
				return fmt.Errorf("%s: offset %d reads %q, want %q", dir, offset, value, want)
			case !kept && !r.lost[offset] && !unsynced:
				return fmt.Errorf("%s: offset %d is gone, but not reported: %+v", dir, offset, r.plan)
			}
		}
		for offset := range r.lost {
			if _, kept := r.values[offset]; kept {
				return fmt.Errorf("%s: offset %d is reported as lost, but remains: %+v", dir, offset, r.plan)
			}
		}
	}
	return nil
}

// repairedLog is a log after its repair.
type repairedLog struct {
	contents
	plan *commitlog.Repair
	lost map[int64]bool
}

// repair plans and applies the repair of all logs, and returns those that it did not refuse.
func (c *repairCheck) repair(disk *vfs.Mem) (all map[string]repairedLog, refused int, err error) {
	var plans []*commitlog.Repair
	ops := disk.Ops()
	for plan, err := range commitlog.PlanRepairs(disk, c.dirs, c.opt.Format) {
		if err != nil {
			refused++
			continue
		}
		plans = append(plans, plan)
	}
	if disk.Ops() != ops {
		return nil, 0, errors.New("planning changed the disk")
	}
	var dirs []string
	for _, plan := range slices.Clone(plans) {
		err := plan.Apply()
		if errors.As(err, new(*commitlog.UnreachableGuardError)) {
			// A corrupt lock file looks like a path that bypasses the broker's data directory.
			refused++
			plans = slices.DeleteFunc(plans, func(p *commitlog.Repair) bool { return p == plan })
			continue
		}
		if err != nil {
			return nil, 0, fmt.Errorf("applying %+v: %w", plan, err)
		}
		if again, err := commitlog.PlanRepair(disk, plan.Dir, nil); err != nil || len(again.Found) > 0 {
			return nil, 0, fmt.Errorf("after applying %+v, the next plan is %+v: %w", plan, again, err)
		}
		c.repaired += min(1, len(plan.Found))
		dirs = append(dirs, plan.Dir)
	}
	if len(dirs) == 0 {
		return nil, refused, nil
	}
	opt := c.opt
	opt.Verify = true
	logs, err := startAndRead(disk.LosePower(), dirs, opt)
	if err != nil {
		return nil, 0, fmt.Errorf("after applying %+v: %w", *plans[0], err)
	}
	all = map[string]repairedLog{}
	for _, plan := range plans {
		r := repairedLog{logs[plan.Dir], plan, map[int64]bool{}}
		if plan.Start != r.start || plan.End != r.end {
			return nil, 0, fmt.Errorf("the log has the offsets %d to %d after applying %+v", r.start, r.end, plan)
		}
		for _, lost := range plan.Lost {
			for offset := lost.From; offset < lost.To; offset++ {
				r.lost[offset] = true
			}
		}
		all[plan.Dir] = r
	}
	return all, refused, nil
}

// A segment is lost, or loses its last frames, while a merge is unfinished.
func TestRepairDuringAMerge(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		opt := commitlog.Options{Format: f, SegmentBytes: 300, CheckpointBytes: 200, IndexBytes: 100, Now: tickingClock()}
		c := &repairCheck{t: t, dirs: []string{"log"}, opt: opt}
		disk := vfs.NewMem()
		disk.After = func(op vfs.Op) {
			swaps := op.Kind == vfs.OpRename && strings.HasSuffix(op.Name, ".log.tmp")
			if !swaps && (op.Kind != vfs.OpRemove || filepath.Ext(op.Name) != ".log") {
				return
			}

			intact := disk.Kill()
			want, err := startAndRead(intact.Kill(), c.dirs, opt)
			require.NoError(t, err)
			for damage, damaged := range segmentLosses(t, intact, f) {
				require.NoError(t, c.checkCorrupted(damaged, intact, want, f != record.V2), "after %s: %s", op, damage)
			}
		}

		_, err := runScript(disk, opt, newModel())
		require.NoError(t, err)
	})
}

// segmentLosses returns copies of a disk in which a segment is deleted, or cut where a frame starts.
func segmentLosses(t *testing.T, intact *vfs.Mem, f record.Format) map[string]*vfs.Mem {
	all := map[string]*vfs.Mem{}
	for _, name := range segmentFiles(intact) {
		all[name+" deleted"] = intact.Kill()
		require.NoError(t, all[name+" deleted"].Remove(name))

		data, err := vfs.ReadFile(intact, name, 1<<20)
		require.NoError(t, err)
		frames, _ := record.ParseAll(f, bytes.TrimRight(data, "\x00")) // the last one may end in zeros
		at := 0
		for _, frame := range frames {
			if at += len(frame.Bytes); at < len(data) && !isCompactingTo(intact, name, at) {
				cut := intact.Kill()
				cut.Edit(name, func(b []byte) []byte { return b[:at] })
				all[fmt.Sprint(name, " cut at ", at)] = cut
			}
		}
	}
	return all
}

func TestCrashEnumerationWithRepair(t *testing.T) {
	eachFormat(t, func(t *testing.T, f record.Format) {
		t.Parallel()
		opt := commitlog.Options{Format: f, SegmentBytes: 300, CheckpointBytes: 200, IndexBytes: 100, Now: tickingClock()}
		c := &repairCheck{t: t, root: "log", dirs: []string{"log"}, opt: opt, rng: rand.New(rand.NewPCG(8, uint64(f.Version())))}
		disk := vfs.NewMem()
		disk.BlockSize = 64
		disk.After = c.atEachCrash(disk, 0)
		_, err := runScript(disk, opt, newModel())
		require.NoError(t, err)
		c.report()
	})
}

// openBrokerLogs opens three logs as a broker does, with a shared lock and a journal.
func openBrokerLogs(t *testing.T, opt commitlog.Options) *logSet {
	s := &logSet{disk: vfs.NewMem(), names: []string{"data/topics/t/0", "data/topics/t/1", "data/topics/t/2"}}
	s.acked, s.submitted = make([]int, len(s.names)), make([]int, len(s.names))
	s.disk.Flushes, s.disk.BlockSize = true, 64
	require.NoError(t, s.disk.MkdirAll("data/metadata"))
	require.NoError(t, vfs.WriteFileAtomic(s.disk, "data/metadata/lock", nil))
	j, err := vfs.OpenJournal(s.disk, "data", vfs.JournalOptions{PartBytes: 3000, Go: func(f func()) { f() }})
	require.NoError(t, err)
	opt.FS, opt.Committer, opt.Guard = j, commitlog.NewCommitter(), "data/metadata/lock"
	for _, name := range s.names {
		s.logs = append(s.logs, open(t, name, opt))
	}
	return s
}

func TestCrashEnumerationWithRepairAndJournal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		opt := commitlog.Options{Format: record.V2, SegmentBytes: 500, IndexBytes: 100, Now: tickingClock()}
		s := openBrokerLogs(t, opt)
		c := &repairCheck{t: t, root: "data", dirs: s.names, opt: opt, rng: rand.New(rand.NewPCG(9, 1))}
		s.disk.After = c.atEachCrash(s.disk, 60)
		for range 19 {
			require.Equal(t, make([]error, 3), s.commitRound(t))
		}
		s.disk.After = nil
		c.report()
	})
}

// A crash during a repair leaves a log whose next repair has the same result.
func TestCrashEnumerationDuringRepair(t *testing.T) {
	opt := commitlog.Options{SegmentBytes: 400, Verify: true}
	for _, base := range []int64{0, 25} { // a closed segment and the active one
		disk := logToBreak(t, record.V2, true)
		disk.Edit("log/"+commitlog.SegmentName(base)+".log", func(b []byte) []byte { b[100] ^= 1; return b })
		want := readValues(t, repair(t, disk.Kill(), "uninterrupted"))
		require.Len(t, want, 29)
		plan, err := commitlog.PlanRepair(disk, "log", nil)
		require.NoError(t, err)
		rng := rand.New(rand.NewPCG(10, 1))
		disk.After = func(op vfs.Op) {
			for crash := range disk.Crashes(40/everyNth(20), rng) {
				again, err := commitlog.PlanRepair(crash.FS, "log", nil)
				require.NoError(t, err)
				require.NoError(t, again.Apply())
				got, err := startAndRead(crash.FS, []string{"log"}, opt)
				require.NoError(t, err, "after %s (on disk: %s)", op, crash.What)
				require.Contains(t, crash.FS.Files("log"), "log/lost-records", "after %s (on disk: %s)", op, crash.What)
				require.ElementsMatch(t, slices.Collect(maps.Keys(want)), slices.Collect(maps.Keys(got["log"].values)))
			}
		}
		require.NoError(t, plan.Apply())
	}
}
