package lesson

import (
	"context"
	"iter"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/lab/stage"
	"logbook/internal/faketb"
	"logbook/tutorials/grade"
	"logbook/tutorials/oncall"
)

func TestL31_ASpareReplicaKeepsATopicWritable(t *testing.T) {
	require.NoError(t, oncall.GradeRollingRestart(provisionAnswer, intake))
	checkRestart(t, provisionAnswer, intake)
}

// confirmsEverything returns an intake that confirms every order, but writes only the first few.
func confirmsEverything(writes int) Intake {
	return func(
		ctx context.Context, opts []kgo.Opt,
		orders iter.Seq2[string, []byte], reply func(string, error),
	) error {
		if writes == 0 {
			reply("c-1", nil)
			return nil
		}
		writes--
		return intake(ctx, opts, orders, reply)
	}
}

func TestL31_TheTakeHomeCheckNamesAFalseConfirmation(t *testing.T) {
	oneReplica := func(ctx context.Context, admin *kadm.Client) error {
		_, err := admin.CreateTopic(ctx, 1, 1, nil, "orders")
		return err
	}
	for writes, want := range []string{"before it is confirmed", "with only one copy"} {
		err := faketb.Run("check", func(t testing.TB) {
			checkRestart(t, oneReplica, confirmsEverything(writes))
		})
		require.ErrorContains(t, err, want)
	}
}

func TestL31_TheSolutionsPlanPasses(t *testing.T) {
	require.NoError(t, grade.ReassignmentPlan(addReplicasAnswer))
}

var orders0 = stage.Partition{Topic: "orders", ID: 0}

func TestL31_BelowTheMinimumConsumersDoNotSeeAnOrder(t *testing.T) {
	s := stage.Open(stage.Options{Brokers: 5, MinInSync: 2})
	s.CreateTopic("orders", 1, 2)
	s.KillProcess(2)
	s.UntilInSync(orders0, 1)

	_, _, err := s.Produce(1, orders0, stage.AcksLeader, "o-1")
	require.NoError(t, err)
	s.Run(5 * time.Second)
	require.Empty(t, s.Read(orders0))

	s.Start(2)
	s.UntilInSync(orders0, 2)
	s.Run(time.Second)
	require.Equal(t, []string{"o-1"}, s.Read(orders0), "control: two replicas commit the order")
}

// loseLeaderDuringPatch places o-1, stops broker 2, sets min.insync.replicas, and places o-2.
// Then broker 1, the leader, fails for good, and broker 2 returns.
func loseLeaderDuringPatch(replicas int, minInSync string) (s *stage.Stage, confirmed []string) {
	s = stage.Open(stage.Options{Brokers: 5, MinInSync: 2})
	s.CreateTopic("orders", 1, replicas)
	order := func(id string) {
		if _, _, err := s.Produce(1, orders0, stage.AcksAll, id); err == nil {
			confirmed = append(confirmed, id)
		}
	}
	order("o-1")
	s.Run(10 * time.Second)

	s.KillProcess(2) // for its patch
	s.UntilInSync(orders0, replicas-1)
	s.Configure("orders", "min.insync.replicas", minInSync)
	s.Run(time.Second)
	order("o-2")

	s.PowerOff(1) // for good
	s.Start(2)
	s.Run(5 * time.Second)
	return s, confirmed
}

func electUnclean(s *stage.Stage) {
	s.Configure("orders", "unclean.leader.election.enable", "true")
	s.UntilLed(orders0, 0)
}

func TestL31_ThreeReplicasKeepTheOrdersAndALeader(t *testing.T) {
	s, confirmed := loseLeaderDuringPatch(3, "2")
	require.Equal(t, []string{"o-1", "o-2"}, confirmed)
	require.NotZero(t, s.Leader(orders0))
	require.Equal(t, confirmed, s.Read(orders0))

	_, confirmed = loseLeaderDuringPatch(2, "2")
	require.NotContains(t, confirmed, "o-2", "control: two replicas refuse the order")

	s, confirmed = loseLeaderDuringPatch(2, "1")
	require.Contains(t, confirmed, "o-2")
	require.Zero(t, s.Leader(orders0), "control: after the quick fix, the partition is offline")

	electUnclean(s)
	require.Equal(t, []string{"o-1"}, s.Read(orders0), "control: or a confirmed order is lost")
}
