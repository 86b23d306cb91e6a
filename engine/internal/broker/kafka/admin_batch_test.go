package kafka_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// A request for many topics takes a few round trips between brokers, not some for each topic.
func TestTopicsOfARequestShareRoundTrips(t *testing.T) {
	var names []string
	for i := range 40 {
		names = append(names, fmt.Sprint("many-", i))
	}
	for _, controller := range []string{"quorum", "manual", "first-alive"} {
		t.Run(controller, func(t *testing.T) {
			withSlowCluster(t, controller, 3, func(t *testing.T, c *laggingCluster) {
				admin, ctx := kadm.NewClient(c.client), testContext(t)
				created, err := admin.CreateTopics(ctx, 1, 3, nil, names...)
				require.NoError(t, err)
				require.NoError(t, created.Error())
				time.Sleep(time.Second)

				// Each step also names a topic that fails, which must not affect the others.
				withMissing := append([]string{"missing"}, names...)
				step := func(what string, request func(report func(name string, err error)) error) {
					began, answers := time.Now(), 0
					require.NoError(t, request(func(name string, err error) {
						answers++
						if name == "missing" {
							assert.ErrorIs(t, err, kerr.UnknownTopicOrPartition, what)
						} else {
							assert.NoError(t, err, "%s %s", what, name)
						}
					}))
					assert.Len(t, withMissing, answers, what)
					assert.Less(t, time.Since(began), 400*time.Millisecond, "%s: a round trip takes 20 ms", what)
					time.Sleep(time.Second)
				}

				step("grow", func(report func(string, error)) error {
					all, err := admin.UpdatePartitions(ctx, 2, withMissing...)
					for _, r := range all {
						report(r.Topic, r.Err)
					}
					return err
				})
				step("replace", func(report func(string, error)) error {
					all, err := admin.AlterTopicConfigsState(ctx, []kadm.AlterConfig{{Name: "segment.ms", Value: new("7000")}}, withMissing...)
					for _, r := range all {
						report(r.Name, r.Err)
					}
					return err
				})
				step("alter", func(report func(string, error)) error {
					all, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("5000")}}, withMissing...)
					for _, r := range all {
						report(r.Name, r.Err)
					}
					return err
				})
				for broker := 1; broker <= 3; broker++ {
					for _, name := range names {
						got := c.image(broker).Topic(name)
						require.Len(t, got.Partitions, 2)
						require.EqualValues(t, map[string]string{"segment.ms": "7000", "retention.ms": "5000"}, got.Settings)
					}
				}

				step("delete", func(report func(string, error)) error {
					all, err := admin.DeleteTopics(ctx, withMissing...)
					for _, r := range all {
						report(r.Topic, r.Err)
					}
					return err
				})
				for broker := 1; broker <= 3; broker++ {
					for _, name := range names {
						require.Nil(t, c.image(broker).Topic(name))
					}
				}
			})
		})
	}
}

func TestMoreTopicsThanABatchHolds(t *testing.T) {
	withSlowCluster(t, "manual", 1, func(t *testing.T, c *laggingCluster) {
		var names []string
		for i := range 300 {
			names = append(names, fmt.Sprint("many-", i))
		}
		admin := kadm.NewClient(c.client)
		created, err := admin.CreateTopics(testContext(t), 1, 1, nil, names...)
		require.NoError(t, err)
		require.Len(t, created, len(names))
		require.NoError(t, created.Error())

		grown, err := admin.UpdatePartitions(testContext(t), 2, append(names, "missing")...)
		require.NoError(t, err)
		assert.ErrorIs(t, grown["missing"].Err, kerr.UnknownTopicOrPartition)
		for _, name := range names {
			require.NoError(t, grown[name].Err)
			require.Len(t, c.image(1).Topic(name).Partitions, 2)
		}
	})
}
