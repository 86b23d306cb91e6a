//go:build exhaustive

package kafkatest_test

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/kafkatest"
	"logbook/engine/lab"
	"logbook/internal/notebook/nbtest/expect"
)

// The next three declarations are those of the write-up "What a deploy costs".

var protocols = map[string]kgo.Opt{
	"eager":       kgo.Balancers(kgo.RangeBalancer()),
	"cooperative": kgo.Balancers(kgo.CooperativeStickyBalancer()),
	"KIP-848":     kgo.ServerSideBalancer(),
}

func consume(p *kafkatest.Process, name string, protocol kgo.Opt) error {
	client, err := kgo.NewClient(append([]kgo.Opt{protocol, kgo.ConsumerGroup(name), kgo.ConsumeTopics(name),
		kgo.AutoCommitMarks(), kgo.BlockRebalanceOnPoll()}, p.Opts...)...)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance() // commits the marks, and leaves the group
	for p.Ctx.Err() == nil {
		for _, r := range client.PollRecords(p.Ctx, 20).Records() {
			time.Sleep(5 * time.Millisecond) // the work
			p.Handled(string(r.Value))
			client.MarkCommitRecords(r)
		}
		client.AllowRebalance()
	}
	return nil
}

func deploy(c *kafkatest.Cluster, name, protocol, ending string) kafkatest.Report {
	service := func(p *kafkatest.Process) error { return consume(p, name, protocols[protocol]) }
	old := []*kafkatest.Instance{c.StartInstance(service), c.StartInstance(service), c.StartInstance(service)}
	time.Sleep(15 * time.Second) // the group forms
	load := c.StartLoad(name, name, kafkatest.LoadOptions{Rate: 30})
	for _, instance := range old {
		time.Sleep(5*time.Second + c.Rand().N(5*time.Second))
		if ending == "kill" {
			instance.Kill()
		} else {
			lab.Check(instance.Stop())
		}
		time.Sleep(2 * time.Second) // the new version starts up
		c.StartInstance(service)
		time.Sleep(10 * time.Second)
	}
	return load.Stop()
}

func TestDeployIsThatOfTheWriteUp(t *testing.T) {
	source, err := os.ReadFile("deploy_cost_test.go")
	require.NoError(t, err)
	notebook, err := expect.Read("../../notebooks/deploy-cost.ipynb")
	require.NoError(t, err)

	var cells string
	for _, c := range notebook.Cells {
		cells += c.Text() + "\n"
	}
	for _, start := range []string{"\nvar protocols", "\nfunc consume", "\nfunc deploy"} {
		_, rest, _ := strings.Cut(string(source), start)
		declaration, _, _ := strings.Cut(rest, "\n}\n")
		assert.Contains(t, cells, start[1:]+declaration+"\n}\n")
	}
}

// This prints the write-up's table for Apache Kafka, with the same seeds, in three minutes:
//
//	engine/kafkaclient/apache/with-kafka go test -tags exhaustive -v -run DeployOnApacheKafka ./engine/kafkatest
func TestDeployOnApacheKafka(t *testing.T) {
	address := os.Getenv("LOGBOOK_TEST_KAFKA")
	if address == "" {
		t.Skip("it needs Apache Kafka; run it with engine/kafkaclient/apache/with-kafka")
	}
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(address))
	require.NoError(t, err)
	defer admin.Close()

	var settings sync.WaitGroup
	defer settings.Wait()
	for protocol := range protocols {
		for _, ending := range []string{"stop", "kill"} {
			reports := make([]kafkatest.Report, 5)
			var runs sync.WaitGroup
			for i := range reports {
				name := fmt.Sprint(protocol, "-", ending, "-", i+1)
				_, err := admin.CreateTopic(t.Context(), 6, 1, nil, name)
				require.NoError(t, err)
				runs.Go(func() {
					t.Run(name, func(t *testing.T) {
						reports[i] = deploy(kafkatest.Attach(t, address, i+1), name, protocol, ending)
					})
				})
			}

			settings.Go(func() {
				runs.Wait()
				sum := kafkatest.Summarize(reports)
				t.Logf("%s, %s: %v", protocol, ending, sum)
				assert.Zero(t, sum.Lost)
				assert.Equal(t, ending == "kill", sum.Doubled > 0)
			})
		}
	}
}
