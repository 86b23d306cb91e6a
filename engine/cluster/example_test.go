package cluster_test

import (
	"context"
	"fmt"
	"log"

	"logbook/engine/cluster"
	"logbook/engine/commitlog"
	"logbook/engine/record"
	"logbook/engine/vfs"
)

// A leader stores a record that its follower never gets. After a failover, the old leader has to
// give that record up in order to rejoin.
func Example() {
	check := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	ctx := context.Background()
	c, err := cluster.Open("data", cluster.Options{
		Sequential: true,
		Log:        commitlog.Options{FS: vfs.NewMem()},
	})
	check(err)
	defer c.Close()
	check(c.Start(1))
	check(c.Start(2))
	check(c.CreateTopic("flights", 1, 2))

	p := cluster.Partition{Topic: "flights"}
	write := func(value string) {
		_, err := c.Append(ctx, p, record.Record{Value: []byte(value)})
		fmt.Println(value, "acknowledged:", err == nil)
	}
	show := func(id cluster.BrokerID) {
		broker, err := c.Node(id)
		check(err)
		var values []string
		for r, err := range broker.LocalRecords(p) {
			check(err)
			values = append(values, string(r.Value))
		}
		fmt.Println("broker", id, "has", values)
	}

	write("boarding")
	check(c.Stop(2))
	write("delayed") // reaches only the leader

	check(c.Stop(1))
	check(c.Start(2))
	_, err = c.Failover(ctx, p)
	check(err)
	write("departed")

	check(c.Start(1))
	show(1)
	check(c.Recover(ctx, p, 1))
	show(1)
	// Output:
	// boarding acknowledged: true
	// delayed acknowledged: false
	// departed acknowledged: true
	// broker 1 has [boarding delayed]
	// broker 1 has [boarding departed]
}
