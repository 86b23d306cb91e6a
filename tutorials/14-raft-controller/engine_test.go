package lesson

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/controller/controllertest"
	"logbook/engine/lab"
	"logbook/engine/metadata"
	"logbook/engine/vfs"
)

// alwaysOverlap tries every pair of groups of the given size. A group is a bit mask of voters.
func alwaysOverlap(voters, size int) bool {
	for a := range uint(1) << voters {
		for b := range uint(1) << voters {
			if bits.OnesCount(a) == size && bits.OnesCount(b) == size && a&b == 0 {
				return false
			}
		}
	}
	return true
}

func TestL14_TwoMajoritiesOverlap(t *testing.T) {
	for voters := 1; voters <= 7; voters++ {
		require.True(t, alwaysOverlap(voters, voters/2+1))
		require.False(t, alwaysOverlap(voters, voters/2), "control: without a majority they need not")
	}
}

func TestL14_TheGraderRejectsAllThreeTries(t *testing.T) {
	// Each report is one ballot, and names the failure that the lesson has shown.
	const (
		lost  = `^a member can be elected without a committed entry(.*\n){4}.*returns true$`
		stuck = `^no member can be elected(.*\n){4}.*returns false$`
	)
	require.Regexp(t, lost, controllertest.TestVote(oneVote))
	require.Regexp(t, lost, controllertest.TestVote(byLength))
	require.Regexp(t, stuck, controllertest.TestVote(byBoth))

	require.NoError(t, controllertest.TestVote(upToDate), "control: it accepts Raft's rule")
}

func TestL14_LengthRepairsTheFirstHistory(t *testing.T) {
	require.Contains(t, elect(byLength, oneVoterLags()), "KEPT")
	require.Contains(t, elect(oneVote, oneVoterLags()), "LOST", "control: logs are ignored")
}

func TestL14_TheSecondHistoryRefutesTermOrLength(t *testing.T) {
	byEither := func(b controllertest.Ballot) bool {
		return byLength(b) || oneVote(b) && b.CandidateLastTerm > b.LastTerm
	}

	require.Contains(t, elect(byEither, oldControllerReturns()), "LOST")
	require.Contains(t, elect(byEither, oneVoterLags()), "KEPT", "control: the first one does not")
}

func TestL14_AnOldEntryCommitsOnlyWithOneOfTheCurrentTerm(t *testing.T) {
	canLoseGates := func(writeInOwnTerm bool) bool {
		v1, v2, v3 := newVoter(1), newVoter(2), newVoter(3)
		v1.Write("gates")
		v1.Write("crews")
		require.True(t, v2.Campaign(upToDate, v3))
		v2.Write("alerts")

		v1.SeeTerm(v3.Term)
		require.True(t, v1.Campaign(upToDate, v3))
		v3.Log = slices.Clone(v1.Log[:2]) // a majority now has gates
		if writeInOwnTerm {
			v1.Write("", v3)
		}

		v2.SeeTerm(v3.Term)
		return v2.Campaign(upToDate, v3)
	}

	require.False(t, canLoseGates(true))
	require.True(t, canLoseGates(false), "control: a majority of copies is not enough")
}

func openOn(disk *vfs.Mem) (*cluster.Cluster, error) {
	return cluster.Open("data", cluster.Options{Sequential: true, Log: commitlog.Options{FS: disk}})
}

func leaderOf(c *cluster.Cluster) string {
	a := lab.Must(c.Assignment(flights))
	return fmt.Sprintf("broker %d in epoch %d", a.Leader, a.LeaderEpoch)
}

// failOver returns the leader after a failover, and the leaders found after a power failure at each step of it.
func failOver(disk *vfs.Mem, writeError error) (leader string, afterCrash []string, err error) {
	c := lab.Must(openOn(disk))
	defer c.Close()
	for id := cluster.BrokerID(1); id <= 3; id++ {
		lab.Check(c.Start(id))
	}
	lab.Check(c.CreateTopic("flights", partitions, replicationFactor))
	lab.Check(c.Stop(1))

	disk.Before = func(op vfs.Op) error {
		if strings.Contains(op.Name, metadata.LogName) {
			return writeError
		}
		return nil
	}
	crashes := []*vfs.Mem{disk.LosePower()}
	disk.After = func(vfs.Op) { crashes = append(crashes, disk.LosePower()) }
	_, err = c.Failover(context.Background(), flights)
	disk.Before, disk.After = nil, nil

	for _, crashed := range crashes {
		reopened := lab.Must(openOn(crashed))
		afterCrash = append(afterCrash, leaderOf(reopened))
		lab.Check(reopened.Close())
	}
	return leaderOf(c), slices.Compact(afterCrash), err
}

func TestL14_ADecisionTakesEffectOnlyOnceStored(t *testing.T) {
	old, _, err := failOver(vfs.NewMem(), syscall.EIO)
	require.Error(t, err)
	require.Contains(t, old, "broker 1")

	next, afterCrash, err := failOver(vfs.NewMem(), nil)
	require.NoError(t, err)
	require.Contains(t, next, "broker 2", "control: without the disk error the leader changes")
	require.Equal(t, []string{old, next}, afterCrash)
}
