package kafkatest_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"logbook/engine/kafkatest"
	"logbook/engine/server"
)

// panicOnFatal turns a failure into a panic, so that a test can expect it.
type panicOnFatal struct{ *testing.T }

func (panicOnFatal) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func TestStartFailsIfTheClusterIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer func() { assert.Contains(t, recover(), "the cluster is not ready after 30s: broker 1") }()
		kafkatest.Start(panicOnFatal{t}, kafkatest.Options{Brokers: 3, InMemory: true, Configure: func(id int, c *server.Config) {
			c.PeerToken = fmt.Sprint("a token known only to broker ", id)
		}})
	})
}

func TestStartWithoutATestSaysWhereToGo(t *testing.T) {
	for _, tb := range []testing.TB{nil, (*testing.T)(nil), (*testing.B)(nil)} {
		func() {
			defer func() { assert.Regexp(t, "%test cell.*lab/stage", recover()) }()
			kafkatest.Start(tb, kafkatest.Options{})
		}()
	}
}

func TestStartReturnsAReadyCluster(t *testing.T) {
	for name, opt := range map[string]kafkatest.Options{
		"one broker":            {},
		"quorum of one":         {Controller: "quorum"},
		"quorum":                {Brokers: 3},
		"manual":                {Brokers: 3, Controller: "manual"},
		"first-alive":           {Brokers: 3, Controller: "first-alive"},
		"a broker to add later": {Brokers: 4, Configure: func(_ int, c *server.Config) { delete(c.Peers, 4) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				opt.InMemory = true
				c := kafkatest.Start(t, opt)
				assert.Empty(t, c.Server(1).Problems())
				if opt.Configure == nil { // CreateTopic would wait for broker 4 to learn of the topic
					c.CreateTopic("t", 3, nil)
					c.Produce("t", "a", "b", "c")
					assert.ElementsMatch(t, []string{"a", "b", "c"}, c.Values("t"))
				}
			})
		})
	}
}
