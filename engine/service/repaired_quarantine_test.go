package service_test

import (
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

// quarantined returns the values in a broker's *.damaged files, or nil if it has none.
func (b *repairScenario) quarantined(id service.BrokerID) (values []string) {
	disk := vfs.NewMem()
	require.NoError(b.t, disk.MkdirAll("log"))
	for _, name := range b.disks[id].Files(partitionDir) {
		require.NotContains(b.t, name, ".damaged-", "one copy is enough")
		if original, ok := strings.CutSuffix(filepath.Base(name), ".damaged"); ok {
			data, err := vfs.ReadFile(b.disks[id], name, 1<<30)
			require.NoError(b.t, err)
			require.NoError(b.t, vfs.WriteNew(disk, "log/"+original, data))
		}
	}

	l, err := commitlog.Open("log", commitlog.Options{FS: disk})
	require.NoError(b.t, err)
	defer l.Close()
	for r, err := range l.Records(l.StartOffset()) {
		require.NoError(b.t, err)
		values = append(values, string(r.Value))
	}
	return values
}

// Each of these repairs the stopped broker 3, so that no follower can keep its log and take over.
var repairsThatResetFollowers = map[string]func(*repairScenario){
	"a removed tombstone": func(b *repairScenario) {
		state := `{"version":1,"purged_below":10,"scanned_below":10}`
		require.NoError(b.t, vfs.WriteSealed(b.disks[3], partitionDir+"/cleaned", []byte(state)))
		b.loseRecords(3, 1, 9)
	},
	"a log from Apache Kafka": func(b *repairScenario) {
		for _, name := range b.disks[3].Files(partitionDir) {
			if !strings.HasSuffix(name, ".log") {
				require.NoError(b.t, b.disks[3].Remove(name))
			}
		}
		require.NoError(b.t, commitlog.Adopt(b.disks[3], partitionDir, 0, 0))
		l, err := commitlog.Open(partitionDir, commitlog.Options{FS: b.disks[3]})
		require.NoError(b.t, err)
		require.NoError(b.t, l.Close())
		b.loseRecords(3, 1, 9)
	},
	"first segments lost with the checkpoint": func(b *repairScenario) {
		segments := slices.DeleteFunc(b.disks[3].Files(partitionDir), func(name string) bool {
			return !strings.HasSuffix(name, ".log")
		})
		for _, name := range append(segments[:len(segments)-1], partitionDir+"/checkpoint") {
			require.NoError(b.t, b.disks[3].Remove(name))
		}

		plan, err := commitlog.PlanRepair(b.disks[3], partitionDir, nil)
		require.NoError(b.t, err)
		require.Greater(b.t, plan.Start, int64(8))
		require.NoError(b.t, plan.Apply())
	},
}

// startBeforeRepair stops brokers 4, 5 and 3 when they have 4, 8 and 24 records.
func startBeforeRepair(t *testing.T, log *strings.Builder) *repairScenario {
	b := startFiveBrokers(t, func(c *service.Config) {
		c.Log.Logger = slog.New(slog.NewTextHandler(log, nil))
	})
	b.unevenFollowers()
	b.open(3)
	b.advance(3 * time.Second)
	b.writeUntil(24)
	b.kill(3)
	return b
}

func TestFollowerQuarantinesLogThatRepairedLeaderRejects(t *testing.T) {
	for name, repair := range repairsThatResetFollowers {
		for _, late := range []time.Duration{0, time.Minute} {
			t.Run(name+"/"+late.String(), func(t *testing.T) {
				t.Parallel()
				var log strings.Builder
				b := startBeforeRepair(t, &log)
				repair(b)

				b.open(3)
				own := b.stored(3)
				b.open(4)
				b.advance(late)
				b.open(5)
				b.requireReplicasHold(own)

				assert.Subset(t, b.quarantined(4), b.written[:4])
				assert.Subset(t, b.quarantined(5), b.written[:8])
				assert.Equal(t, 2, strings.Count(log.String(), "keeps its old log as *.damaged"))
			})
		}
	}
}

func TestFollowerKeepsLogUntilItCanQuarantineIt(t *testing.T) {
	t.Parallel()
	b := startBeforeRepair(t, new(strings.Builder))
	repairsThatResetFollowers["a removed tombstone"](b)
	b.disks[5].Inject(func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && strings.HasSuffix(op.Name, "checkpoint.damaged") {
			return syscall.ENOSPC
		}
		return nil
	})

	b.open(3)
	own := b.stored(3)
	b.open(4)
	b.open(5)
	b.advance(15 * time.Second)
	b.runUntil("the follower reports why it waits", func() bool {
		err := b.replicationProblem(5)
		return err != nil && strings.Contains(err.Error(), "until it has room to keep them")
	})
	assert.Equal(t, b.written[:8], b.stored(5))
	assert.Empty(t, b.quarantined(5))

	b.disks[5].Inject(nil)
	b.requireReplicasHold(own)
	assert.Equal(t, b.written[:8], b.quarantined(5))
}

// Its log start would otherwise spread to the other replicas, as if retention had raised it.
func TestReplicaThatLostItsStartAndCheckpointIsCopiedAgain(t *testing.T) {
	t.Parallel()
	b := startFiveBrokers(t, func(*service.Config) {})
	b.writeUntil(24)
	b.kill(3)
	repairsThatResetFollowers["first segments lost with the checkpoint"](b)

	b.open(3)
	b.advance(time.Minute)
	b.requireReplicasHold(b.written)
}

func TestOrdinaryResetQuarantinesNothing(t *testing.T) {
	t.Parallel()
	b := startBeforeRepair(t, new(strings.Builder))
	b.open(3)
	b.advance(3 * time.Second)
	_, err := b.deleteRecords(3, flights, 20)
	require.NoError(t, err)

	b.open(4)
	b.open(5)
	b.requireReplicasHold(b.written[20:])
	assert.Empty(t, b.quarantined(4))
	assert.Empty(t, b.quarantined(5))
}
