package stage_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/controller"
	"logbook/engine/lab/stage"
	"logbook/engine/metadata"
)

func openFlights(opt stage.Options) *stage.Stage {
	s := stage.Open(opt)
	s.CreateTopic("flights", 1, 3)
	return s
}

// warnings returns what f writes to standard error.
func warnings(t *testing.T, f func()) string {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	require.NoError(t, err)
	defer file.Close()
	defer func(original *os.File) { os.Stderr = original }(os.Stderr)
	os.Stderr = file
	f()
	text, err := os.ReadFile(file.Name())
	require.NoError(t, err)
	return string(text)
}

func panicText(f func()) (text string) {
	defer func() { text = fmt.Sprint(recover()) }()
	f()
	return ""
}

func TestUnknownBrokerPanics(t *testing.T) {
	s := openFlights(stage.Options{})
	for name, call := range map[string]func(stage.BrokerID){
		"Cut": s.Cut, "Reconnect": s.Reconnect, "Start": s.Start, "PowerOff": s.PowerOff, "KillProcess": s.KillProcess, "Wipe": s.Wipe,
		"Epochs":     func(id stage.BrokerID) { s.Epochs(id, flights) },
		"ForgetVote": func(id stage.BrokerID) { s.ForgetVote(id) },
		"Fsynced":    func(id stage.BrokerID) { s.Fsynced(id, flights) },
		"Held":       func(id stage.BrokerID) { s.Held(id, flights) },
		"Join a":     func(id stage.BrokerID) { s.Join(id, 1) },
		"Join b":     func(id stage.BrokerID) { s.Join(1, id) },
		"Produce":    func(id stage.BrokerID) { s.Produce(id, flights, stage.AcksAll, "a") },
		"Send":       func(id stage.BrokerID) { s.Send(id, flights, stage.AcksAll, "a") },
		"Service":    func(id stage.BrokerID) { s.Service(id) },
		"Slow":       func(id stage.BrokerID) { s.Slow(id, time.Second) },
		"Sums":       func(id stage.BrokerID) { s.Sums(id, flights) },
		"Up":         func(id stage.BrokerID) { s.Up(id) },
	} {
		assert.Contains(t, panicText(func() { call(4) }), "there is no broker 4", name)
		assert.Contains(t, panicText(func() { call(-1) }), "there is no broker -1", name)
		assert.Contains(t, panicText(func() { call(0) }), "no leader yet", name)
	}
}

func TestUnknownPartitionWarns(t *testing.T) {
	s := openFlights(stage.Options{})
	group := s.NewGroup("billing", "flights", stage.GroupOptions{})
	for name, call := range map[string]func(stage.Partition){
		"Committed":   func(p stage.Partition) { group.Committed(p) },
		"Fsynced":     func(p stage.Partition) { assert.Empty(t, s.Fsynced(1, p)) },
		"Held":        func(p stage.Partition) { assert.Empty(t, s.Held(1, p)) },
		"ISR":         func(p stage.Partition) { assert.Empty(t, s.ISR(p)) },
		"Leader":      func(p stage.Partition) { assert.Zero(t, s.Leader(p)) },
		"Read":        func(p stage.Partition) { assert.Empty(t, s.Read(p)) },
		"Show":        s.Show,
		"Until":       func(p stage.Partition) { s.Until(func() bool { return len(s.Held(1, p)) == 0 }) },
		"UntilInSync": func(p stage.Partition) { s.UntilInSync(p, 0) },
	} {
		got := warnings(t, func() { call(stage.Partition{Topic: name}) })
		assert.Contains(t, got, name+`/0 does not exist; the topics are ["flights"]`)
	}
	for _, id := range []int{-1, 1} {
		p := stage.Partition{Topic: "flights", ID: id}
		const want = `partitions of topic "flights" are 0 to 0`
		assert.Contains(t, warnings(t, func() { s.Leader(p) }), want)
		assert.Contains(t, panicText(func() { s.Sums(1, p) }), want)
		assert.Contains(t, panicText(func() { s.Epochs(1, p) }), want)
	}
	assert.Regexp(t, "(?s)timed out.*flight/0 does not exist", panicText(func() {
		s.Until(func() bool { return s.Leader(stage.Partition{Topic: "flight"}) != 0 })
	}))
}

func TestUntilCanWaitForATopicToBeCreated(t *testing.T) {
	s, p := openFlights(stage.Options{}), stage.Partition{Topic: "orders"}
	s.Service(s.Active()).CreateTopic(controller.TopicSpec{Name: p.Topic, Partitions: 1, Replication: 3}, func(_ *metadata.Topic, err error) {
		assert.NoError(t, err)
	})
	s.Until(func() bool { return s.Leader(p) != 0 })
	assert.Len(t, s.ISR(p), 3)
}

func TestPartitionIsStillKnownAfterEveryDiskIsWiped(t *testing.T) {
	s := openFlights(stage.Options{})
	produceAcksAll(t, s, "a")
	for id := range stage.BrokerID(3) {
		s.Wipe(id + 1)
		s.Start(id + 1)
	}
	assert.Empty(t, s.Held(1, flights))
}

func TestMisleadingResultsAreExplainedOnce(t *testing.T) {
	typo := stage.Partition{Topic: "flight"}
	for _, c := range []struct {
		call func(*stage.Stage)
		want string
	}{
		{func(s *stage.Stage) { s.Send(1, typo, stage.AcksAll, "a") }, "flight/0 does not exist"},
		{func(s *stage.Stage) { s.Failover(typo) }, "flight/0 does not exist"},
		{func(s *stage.Stage) { s.Configure(typo.Topic, "flush.ms", "1") }, "flight/0 does not exist"},
		{func(s *stage.Stage) { s.NewProducer(stage.ProducerOptions{}).Send(typo, "a") }, "flight/0 does not exist"},
		{func(s *stage.Stage) { s.NewGroup("billing", typo.Topic, stage.GroupOptions{}) }, "flight/0 does not exist"},
		{func(s *stage.Stage) { s.NewGroup("billing", "flights", stage.GroupOptions{}).Kill(2) }, "never started"},
		{func(s *stage.Stage) { s.Held(4, flights) }, "broker 4 has no replica of flights/0; the replicas are on brokers [1 2 3]"},
		{func(s *stage.Stage) { s.Fsynced(4, flights) }, "broker 4 has no replica"},
		{func(s *stage.Stage) { s.InFlight(1, 2, "fetch") }, `no message of kind "fetch"`},
		{func(s *stage.Stage) { s.InFlight(0, 1, "Fetch") }, "there is no broker 0"},
		{func(s *stage.Stage) { s.UntilLed(flights, 5) }, "there is no broker 5"},
		{func(s *stage.Stage) { s.PowerOff(1); s.ISR(flights) }, "flights/0 has no leader"},
	} {
		s := openFlights(stage.Options{Brokers: 4})
		got := warnings(t, func() {
			c.call(s)
			c.call(s)
		})
		assert.Contains(t, got, c.want)
		assert.Equal(t, 1, strings.Count(got, "\n"), got)
	}
}

func TestCorrectUseIsSilent(t *testing.T) {
	assert.Empty(t, warnings(t, func() {
		s := openFlights(stage.Options{})
		group := s.NewGroup("billing", "flights", stage.GroupOptions{})
		group.Start(1)
		s.NewProducer(stage.ProducerOptions{}).Send(flights, "a")
		s.Until(func() bool { return group.Committed(flights) == 1 })
		group.Kill(1)
		s.PowerOff(1)
		s.Until(func() bool { return len(s.ISR(flights)) == 2 && len(s.Read(flights)) == 1 })
	}))
}

func TestCallerOwnsResults(t *testing.T) {
	s := openFlights(stage.Options{})
	before := fmt.Sprint(s.ISR(flights), s.Elected())

	clear(s.ISR(flights))
	for _, ids := range s.Elected() {
		clear(ids)
	}
	assert.Equal(t, before, fmt.Sprint(s.ISR(flights), s.Elected()))
}
