package lab

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

// StartBrokers starts a cluster of n broker processes and returns their addresses. To kill one of them, such as broker
// 2, call KillBroker(OneOf(lesson, 2)). The broker session timeout is 5 s, so that a busy machine causes no failover,
// unless LOGBOOK_HEALTH_EVERY is set.
//
// For a failure that repeats exactly and takes no real time, use [logbook/engine/lab/stage].
func StartBrokers(lesson string, n int) (addresses []string) {
	StopBrokers(lesson, n)
	buildCommand()
	healthEvery := cmp.Or(os.Getenv("LOGBOOK_HEALTH_EVERY"), "2500ms")
	var peers []string
	for id := 1; id <= n; id++ {
		addresses = append(addresses, freeAddress())
		peers = append(peers, fmt.Sprintf("%d=%s", id, addresses[id-1]))
	}
	for id, address := range addresses {
		name := OneOf(lesson, id+1)
		Fresh(name)
		startBroker(name, address, freeAddress(), "--broker-id", fmt.Sprint(id+1), "--peers", strings.Join(peers, ","), "--health-every", healthEvery)
	}
	return addresses
}

// StopBrokers stops the cluster that StartBrokers started.
func StopBrokers(lesson string, n int) {
	for id := 1; id <= n; id++ {
		StopBroker(OneOf(lesson, id))
	}
}

// OneOf returns the name of broker id in a lesson's cluster, for use with KillBroker, RestartBroker and KafkaBroker.
func OneOf(lesson string, id int) string { return fmt.Sprintf("%s-%d", lesson, id) }
