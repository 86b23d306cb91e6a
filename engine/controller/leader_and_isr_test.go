package controller_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/internal/testkit/transcript"
	"logbook/engine/metadata"
	"logbook/engine/replica"
)

// Each file in testdata is a scenario for a partition on brokers 1 to 3, with min.insync.replicas=2. Each command is
// followed by the resulting assignment.
//
//	fence 1, unfence 1    a broker's session expires or resumes
//	restart 1             a broker registers a new broker epoch
//	corrupt 1             a broker reports its replica as unusable
//	isr 1 2               the leader proposes an ISR
//	set NAME VALUE        change a topic setting
//	balance               run a preferred leader election
//	unclean 3             elect a replica that may lack records
func TestPartitionScenarios(t *testing.T) {
	transcript.Test(t, "testdata/*.txt", func(t *testing.T, text string) string {
		var out strings.Builder
		image := fourBrokers(t, 1, 2, 3)
		return transcript.Play(text, &out, func(words []string) {
			records, err := scenarioRecords(t, image, words)
			var a replica.Assignment
			image, a = applyRecords(t, image, records, err)
			leader := "no leader"
			if a.Leader != replica.None {
				leader = fmt.Sprint("leader ", a.Leader)
			}
			fmt.Fprintf(&out, "  %s, epoch %d, ISR %v, eligible %v, restarted %v\n", leader, a.LeaderEpoch, a.ISR, a.Eligible, a.Restarted)
		})
	})
}

func scenarioRecords(t *testing.T, image *metadata.Image, words []string) ([]metadata.Record, error) {
	const minISR = 2
	fencing := controller.Fencing{DefaultMinISR: minISR}
	if words[0] == "set" {
		r, err := controller.TopicChange{Name: p0.Topic, Settings: map[string]*string{words[1]: &words[2]}}.Record(image)
		return []metadata.Record{{Topic: r}}, err
	}
	var ids []replica.BrokerID
	for _, w := range words[1:] {
		id, err := strconv.Atoi(w)
		require.NoError(t, err)
		ids = append(ids, replica.BrokerID(id))
	}
	switch words[0] {
	case "fence":
		return fencing.FenceBroker(image, ids[0])
	case "unfence":
		return fencing.UnfenceBroker(image, ids[0], nil)
	case "restart":
		r, _ := image.Broker(ids[0])
		r.BrokerEpoch++
		return fencing.RegisterBroker(image, r)
	case "corrupt":
		return controller.GiveUpReplicas(image, ids[0], []controller.Partition{p0}, minISR)
	case "isr":
		a, _ := image.Assignment(p0)
		a.Version, a.ISR = a.Version+1, ids
		return controller.ChangeISR(image, a.Leader, p0, a, func(replica.BrokerID) bool { return false }, minISR)
	case "balance":
		return controller.Balance(image)
	case "unclean":
		return controller.ElectRecovered(image, p0, ids[0], true, minISR)
	}
	return nil, fmt.Errorf("unknown command %q", words[0])
}

// A leader of an earlier release proposes an ISR without the list of restarted replicas. The controller must keep that
// list, or a later election would not wait for their logs.
func TestISRChangeKeepsRestartedReplicas(t *testing.T) {
	image := fourBrokers(t, 1, 2, 3)
	var a replica.Assignment
	for _, command := range []string{"set flush.messages 1000", "fence 3", "fence 2", "restart 2"} {
		records, err := scenarioRecords(t, image, strings.Fields(command))
		image, a = applyRecords(t, image, records, err)
	}
	require.Equal(t, []replica.BrokerID{2}, a.Restarted)
	a.Version, a.Restarted = a.Version+1, nil
	records, err := controller.ChangeISR(image, a.Leader, p0, a, func(replica.BrokerID) bool { return false }, 2)
	_, a = applyRecords(t, image, records, err)
	require.Equal(t, []replica.BrokerID{2}, a.Restarted)
}

func TestFencingElectsNoOutOfSyncReplica(t *testing.T) {
	image := fourBrokers(t, 1, 2, 3)
	for _, command := range []string{"set unclean.leader.election.enable true", "isr 1 2", "fence 2"} {
		records, err := scenarioRecords(t, image, strings.Fields(command))
		image, _ = applyRecords(t, image, records, err)
	}
	requireNoLeader := func(records []metadata.Record, err error) {
		t.Helper()
		var a replica.Assignment
		image, a = applyRecords(t, image, records, err)
		require.Equal(t, replica.None, a.Leader)
	}

	fencing := controller.Fencing{DefaultMinISR: 2}
	requireNoLeader(fencing.FenceBroker(image, 1))
	requireNoLeader(fencing.FenceBroker(image, 3))
	requireNoLeader(fencing.UnfenceBroker(image, 3, nil))
}
