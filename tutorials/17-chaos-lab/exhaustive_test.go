//go:build exhaustive

package lesson

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/check"
	"logbook/engine/kafkatest"
	"logbook/engine/lab"
	"logbook/engine/opener"
	"logbook/engine/sim"
	"logbook/tutorials/model"
)

func TestL17_TheFilmShowsBothWritesAndTheLoss(t *testing.T) {
	reversed := func(steps []sim.Step) []sim.Step {
		steps = slices.Clone(steps)
		slices.Reverse(steps)
		return steps
	}
	failsReversed := func(steps []sim.Step) bool { return reusesOffset(reversed(steps)) }
	events := func(steps []sim.Step) string {
		film, _, err := sim.Record(sim.Schedule{Config: config, Steps: append(steps, heal)})
		require.NoError(t, err)
		return fmt.Sprint(film.Events)
	}

	all := sim.Plan(config).Steps
	for name, steps := range map[string][]sim.Step{
		"forward":  shrinkAnswer(all, reusesOffset),
		"backward": reversed(shrinkAnswer(reversed(all), failsReversed)),
	} {
		require.Len(t, steps, 5, name)

		shown := events(steps)
		require.Contains(t, shown, "acknowledges v1, at offset 0 of flights/1", name)
		require.Contains(t, shown, "acknowledges v4, at offset 0 of flights/1", name)
		require.Contains(t, shown, "broker 2 truncates flights/1 to offset 0", name)
	}

	steps := lab.Must(sim.Shrink(sim.Plan(config))).Schedule.Steps
	require.False(t, reusesOffset(steps))
	require.NotContains(t, events(steps), "acknowledges v4", "control: sim.Shrink loses a write")
}

// byLeadersEnd is lesson 11's leadersEnd: it truncates to where the follower's last epoch ends in
// the leader's log.
func byLeadersEnd(follower, leader *model.Replica) {
	epoch := follower.Log[len(follower.Log)-1].Epoch
	end := 0
	for end < len(leader.Log) && leader.Log[end].Epoch <= epoch {
		end++
	}
	follower.Truncate(end)
}

func TestL17_LeadersEndFailsOnlyIfFollowersHearLate(t *testing.T) {
	electQuietly := Action{"elect", func(c *Cluster, b *model.Replica) {
		if b != c.Leader && !b.Down && slices.Contains(c.ISR, b.ID) {
			c.Leader = b
			c.Epoch++
			b.Lead(c.Epoch, c.ISR)
		}
	}}
	late := []Action{produce, fetch, fetch, fetch, restart, electQuietly}

	require.Len(t, search(byLeadersEnd, late), 13)
	require.Empty(t, search(byEpoch, late))

	require.Empty(t, search(byLeadersEnd, basic), "control: followers hear at once")
	require.Empty(t, search(byLeadersEnd, withKill), "control: or they leave the ISR")
}

func TestL17_FirstAliveLosesAcknowledgedRecords(t *testing.T) {
	faults := []sim.Fault{sim.Crash, sim.Cut}
	c := sim.Config{Seed: 1, Controller: "first-alive", Acks: "quorum", Faults: faults}
	small := lab.Must(sim.Shrink(sim.Plan(c)))
	require.Contains(t, small.Violations[0], "both acknowledged")

	c.Controller = "quorum"
	require.Empty(t, lab.Must(sim.Run(sim.Plan(c))).Violations, "control: Raft loses nothing")
}

// The search must blame each rule for the reason that the lesson gives.
func TestL17_TruncatingByLengthFailsOnlyAfterLogsDiverge(t *testing.T) {
	diverged := false
	watched := func(follower, leader *model.Replica) {
		byLength(follower, leader)
		if !slices.Equal(follower.Log, leader.Log[:len(follower.Log)]) {
			diverged = true
		}
	}

	failed := search(byLength, withKill)
	require.NotEmpty(t, failed)
	for _, seed := range failed {
		diverged = false
		run(plan(seed, withKill), watched)
		require.True(t, diverged, "seed %d", seed)
	}

	diverged = false
	search(watched, basic)
	require.False(t, diverged, "control: without kill the logs never diverge")
}

func TestL17_KillsMakeCommitsRare(t *testing.T) {
	commits := func(actions []Action) (n int) {
		for seed := range uint64(500) {
			c, _ := run(plan(seed, actions), byEpoch)
			n += c.Leader.HW - 1 // DTW-ATL was committed before the run
		}
		return n
	}

	require.Less(t, 2*commits(withKill), commits(basic))
	require.Len(t, search(byHighWatermark, withKill), 25)
}

func TestTheManualHasTheRecipe(t *testing.T) {
	source := string(lab.Must(os.ReadFile("exhaustive_test.go")))
	manual := string(lab.Must(os.ReadFile("../../docs/testing-your-program.md")))
	recipe := source[strings.LastIndex(source, "func TestCheckARunningCluster"):]
	require.Contains(t, manual, recipe)
}

func TestCheckARunningCluster(t *testing.T) {
	brokers := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	log, err := opener.Open("kafka://" + brokers.Addrs()[0])
	require.NoError(t, err)
	defer log.Close()

	load := check.Load{Replication: 3, For: 5 * time.Second}
	result, err := check.Run(t.Context(), log.Client, load)
	require.NoError(t, err)
	require.Empty(t, result.Violations)
	require.Positive(t, result.Acknowledged)
}
