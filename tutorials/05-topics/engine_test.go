package lesson

import (
	"crypto/sha256"
	"hash/fnv"
	"maps"
	"math/big"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/lab"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// airports returns the distinct departure airports of 1,000 flights, in alphabetical order.
func airports() (keys [][]byte) {
	seen := map[string]bool{}
	for flight := range lab.Flights(1000) {
		seen[flight.Origin] = true
	}
	for _, airport := range slices.Sorted(maps.Keys(seen)) {
		keys = append(keys, []byte(airport))
	}
	return keys
}

// routeAirports returns where a new topic puts each airport.
func routeAirports(partitions int, p topic.Partitioner) []int {
	e, flights := openTopic(vfs.NewMem(), partitions, p)
	defer e.Close()
	return route(flights, airports()...)
}

// agreement returns the percentage of keys that have the same partition in both lists.
func agreement(a, b []int) int {
	same := 0
	for i := range a {
		if a[i] == b[i] {
			same++
		}
	}
	return 100 * same / len(a)
}

// stayAfterResizing returns the percentage of airports that keep their partition.
func stayAfterResizing(from, to int) int {
	e, flights := openTopic(vfs.NewMem(), from, topic.Murmur2)
	defer e.Close()
	before := route(flights, airports()...)
	lab.Check(e.AlterTopic(ctx, "flights", stream.TopicChange{Partitions: to}))
	return agreement(before, route(flights, airports()...))
}

func TestL05_ARestartKeepsTheHashButNotTheCounter(t *testing.T) {
	disk := vfs.NewMem()
	e, flights := openTopic(disk, 7, topic.SHA256)
	route(flights, nil, nil)
	require.NoError(t, e.Close())

	e = lab.Must(engine.Open("data", engine.Options{FS: disk}))
	defer e.Close()
	flights = lab.Must(e.Topic(ctx, "flights"))
	require.Equal(t, []int{0}, route(flights, nil))
	for _, key := range airports() {
		digest := sha256.Sum256(key)
		n := new(big.Int).SetBytes(digest[:])
		require.EqualValues(t, n.Mod(n, big.NewInt(7)).Int64(), route(flights, key)[0], "%s", key)
	}
}

func TestL05_FNV1aIsUnsigned(t *testing.T) {
	routes := routeAirports(7, topic.FNV1a)
	for i, key := range airports() {
		hash := fnv.New32a()
		hash.Write(key)
		require.EqualValues(t, hash.Sum32()%7, routes[i], "%s", key)
	}
}

func TestL05_AddingAPartitionMovesMostKeys(t *testing.T) {
	require.InDelta(t, 20, stayAfterResizing(4, 5), 10)
	require.Equal(t, 100, stayAfterResizing(4, 4), "control: without a change in the partition count")
	require.Panics(t, func() { stayAfterResizing(4, 3) }, "a topic cannot shrink")
}
