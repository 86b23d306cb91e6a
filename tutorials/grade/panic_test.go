package grade

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/lab"
)

func TestCatchPassesOnUnwrittenAnswers(t *testing.T) {
	const todo = lab.YourTurn("write it")
	require.PanicsWithValue(t, todo, func() { _ = HighWatermark(func([]int) int { panic(todo) }) })
}

// gradePanic grades an answer that always panics.
func gradePanic[F any](grader func(F) error) error {
	body := func([]reflect.Value) []reflect.Value { panic("boom") }
	return grader(reflect.MakeFunc(reflect.TypeFor[F](), body).Interface().(F))
}

func TestPanicNamesTheInput(t *testing.T) {
	for input, err := range map[string]error{
		"assigning partitions map[":     gradePanic(Assignor),
		"commonPrefix([], [])":          gradePanic(CommonPrefix),
		"grant({":                       gradePanic(Vote),
		"the answer":                    gradePanic(GroupCommit),
		"shrink([a b], fails)":          gradePanic(Shrinker),
		"compact([], 0)":                gradePanic(Compaction),
		"a crash at offset 0":           gradePanic(ConsumerLoop),
		"decoding 24 bytes":             gradePanic(Decoder),
		"chooseLeader([{ID:1 ":          gradePanic(Election),
		"with a limit of":               gradePanic(FrameReader),
		"highWatermark([7 7 7])":        gradePanic(HighWatermark),
		"looking up offset":             gradePanic(IndexLookup),
		"partitioning key":              Partitioner(func([]byte, int) int { panic("boom") }),
		"reading the log []":            gradePanic(ReadCommitted),
		`place("flights", 0, 2, [1 2 3`: gradePanic(ReplicaPlacement),
		"expired([":                     gradePanic(Retention),
		"safeToStop(1, [{":              gradePanic(SafeToStop),
		"the file is empty":             gradePanic(Salvage),
		"recovering a file of":          gradePanic(TailRecovery),
		"translate([], 8)":              gradePanic(Translation),
		"truncateTo([0 0], 0, 2)":       gradePanic(Truncation),
	} {
		require.ErrorContains(t, err, input)
		require.ErrorContains(t, err, "panics: boom")
	}
}
