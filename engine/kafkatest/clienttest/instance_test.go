package clienttest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/kafkatest"
)

// The first instance ships an order, and is interrupted before it can commit that.
func TestInstanceIsReplaced(t *testing.T) {
	t.Parallel()
	for name, service := range map[string]consumer{"sarama": saramaConsumer{manual: true}, "kafka-go": kafkaGoReader{}} {
		for _, fault := range []string{"kill", "freeze"} {
			t.Run(name+"/"+fault, func(t *testing.T) {
				t.Parallel()
				c := kafkatest.Start(t, kafkatest.Options{Topics: map[string]int{"orders": 1}})
				start := func(shipped func()) *kafkatest.Instance {
					return c.StartInstance(func(p *kafkatest.Process) error {
						return service.consume(p, c.Addrs(), func(_ context.Context, order []byte) error {
							p.Handled(string(order))
							shipped()
							return nil
						})
					})
				}

				shipped, interrupted := make(chan struct{}, 1000), make(chan struct{})
				first := start(func() {
					shipped <- struct{}{}
					<-interrupted
				})
				load := c.StartLoad("shipping", "orders", kafkatest.LoadOptions{Rate: 10})
				<-shipped
				if fault == "kill" {
					first.Kill()
				} else {
					first.Freeze()
				}
				close(interrupted)

				c.Evict("shipping") // instead of the session timeout
				start(func() {})
				report := load.Stop()
				assert.Equal(t, []int{0, 1}, []int{report.Lost, report.Doubled})
				require.Positive(t, report.Rebalances)
				assert.Less(t, report.Delays.Quantile(1), time.Minute)
			})
		}
	}
}
