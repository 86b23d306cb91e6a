package stage

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/failure"
	"logbook/engine/service"
)

var advisedBroker = regexp.MustCompile(`(?:broker|--replica) (\d)`)

// followAdvice checks that the steps which failover names end an outage, although the late broker's
// data never returns.
func (in incident) followAdvice(t *testing.T) {
	d := in.begin(t)
	for range 4 { // at worst two repairs, their marker and an election
		err := d.call(failover)
		if errors.Is(err, failure.LeaderAvailable) {
			break
		}
		require.ErrorIs(t, err, failure.NoEligible)

		t.Log(err)
		_, step, _ := strings.Cut(err.Error(), "to accept a loss of records, ")
		d.follow(step)
		d.Advance(2 * time.Second)
	}

	require.ErrorIs(t, d.call(failover), failure.LeaderAvailable, d.state())
	assert.NoError(t, d.Service(d.assignment().Leader).Problem(drillPartition))
}

func (d *drill) follow(step string) {
	var id BrokerID
	if m := advisedBroker.FindStringSubmatch(step); m != nil {
		id = BrokerID(m[1][0] - '0')
	}

	if strings.HasPrefix(step, "unset unclean.leader.election.enable") {
		require.NoError(d.t, d.call(set("unclean.leader.election.enable", nil)))
	}
	if strings.Contains(step, "with an empty data directory") {
		for _, b := range d.brokers {
			if !b.up || d.isolated[b.id] {
				d.Wipe(b.id)
				d.Start(b.id)
			}
		}
		d.Heal()
		d.Advance(2 * time.Second)
	}

	switch {
	case strings.Contains(step, "`logbook failover orders 0 --unclean`"):
		require.NoError(d.t, d.call(elect(true)))
	case strings.Contains(step, "`logbook recover orders 0"):
		d.t.Log("recover:", d.call(recoverOn(id))) // the new brokers may have ended the outage
	case strings.Contains(step, "`logbook repair`"):
		d.shutDown(id)
		d.repair(id)
		d.Start(id)
	case strings.Contains(step, "file lost-records"):
		d.shutDown(id)
		require.NoError(d.t, d.broker(id).disk.Remove(drillDir+"/lost-records"))
		d.Start(id)
	default:
		d.t.Fatalf("unknown step %q", step)
	}
}

func TestRefusalsSayWhatToDo(t *testing.T) {
	const unclean = "`logbook failover orders 0 --unclean`"
	for _, c := range []struct{ incident, command, cause, step string }{
		{"default,rf3,inturn,wiped@2,late@3", "recover@2", "broker 2 (its log is missing)", unclean},
		{"default,rf2,together,wiped@2,late@3", "recover@2", "could erase", "empty data directory"},
		{"default,rf1,together,newbit@2", "failover", "corrupt", "`logbook repair`"},
		{"default,rf1,together,wiped@2", "failover", "its log is missing", "--replica 2"},
		{"unclean,rf2,inturn,newbit@2,wiped@3", "failover", "corrupt", "unset unclean"},
		{"flush,rf3,together,tail@2,late@3", "preferred", "not fsynced", unclean},
		{"default,moving,inturn2,wiped@2,late@4", "cancel", "the only copy", unclean},
	} {
		t.Run(c.incident, func(t *testing.T) {
			t.Parallel()
			in := named(t, incidents(), c.incident)
			d := in.begin(t)
			err := d.call(named(t, in.commands(), c.command).run)
			assert.ErrorContains(t, err, c.cause)
			assert.ErrorContains(t, err, c.step)
			if in.late != 0 {
				assert.ErrorContains(t, err, fmt.Sprint("start broker ", in.late))
			}

			require.NoError(t, d.call(func(d *drill, done func(error)) {
				d.admin().Cluster(func(status service.ClusterStatus) {
					assert.Equal(t, []Partition{drillPartition}, status.Leaderless)
					done(nil)
				})
			}))
			in.followAdvice(t)
		})
	}
}

func TestAdviceNamesEveryReplicaIfNoneIsRunning(t *testing.T) {
	d := newDrill(t, "default", "rf3")
	for _, id := range []BrokerID{4, 3, 2} {
		d.shutDown(id)
	}
	assert.ErrorContains(t, d.call(failover), "start broker 2 and broker 3 and broker 4;")
}

// A scrape of the metrics waits only a second for the status, and then omits it.
func TestStatusWaitsBrieflyForAnUnreachableLeader(t *testing.T) {
	d := newDrill(t, "default", "rf3")
	require.NoError(t, d.call(move(2)))
	d.Advance(time.Second)
	d.cut[[2]BrokerID{3, 2}] = true

	began := d.Now()
	answered := false
	d.Service(3).Cluster(func(status service.ClusterStatus) {
		assert.Empty(t, status.Leaderless)
		assert.Less(t, d.Now()-began, 2*HealthEvery)
		answered = true
	})
	d.Until(func() bool { return answered })
}

func TestHarmlessCommandsWorkInAnOutage(t *testing.T) {
	for _, c := range []struct {
		incident string
		steps    []action
	}{
		{"default,rf1,together,late@2", []action{move(spareBroker), move()}},
		{"default,rf1,together,wiped@2", []action{recoverOn(2)}},
		{"default,rf2,together,wiped@2,wiped@3", []action{recoverOn(3)}},
		{"default,rf2,together,late@3", []action{move(2)}},
		{"default,moving,together,late@4", []action{move()}},
		{"default,rf3,inturn,wiped@2,late@3", []action{move(2, 4, spareBroker)}},
	} {
		t.Run(c.incident, func(t *testing.T) {
			t.Parallel()
			d := named(t, incidents(), c.incident).begin(t)
			for _, step := range c.steps {
				require.NoError(t, d.call(step))
			}
			assert.True(t, d.finish(nil).online, d.state())
		})
	}
}
