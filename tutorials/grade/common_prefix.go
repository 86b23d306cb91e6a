package grade

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"logbook/engine/commitlog"
)

// CommonPrefix checks that truncating log a at the returned offset keeps all the leading batches that it shares with
// log b, and nothing else.
func CommonPrefix(commonPrefix func(a, b []commitlog.FrameDigest) int64) (err error) {
	var last lastCall
	defer last.catch(&err)

	random := rand.New(rand.NewPCG(21, 0))
	generate := func(maxBatches int) (log []commitlog.FrameDigest, boundaries []int64) {
		boundaries = []int64{0}
		for i := range random.IntN(maxBatches + 1) {
			boundaries = append(boundaries, boundaries[i]+1+random.Int64N(2))
			log = append(log, commitlog.FrameDigest{BaseOffset: boundaries[i], NextOffset: boundaries[i+1], Hash: 70 + random.Uint64N(2)})
		}
		return log, boundaries
	}
	for trial := range 5000 {
		a, boundaries := generate(trial / 1000)
		b, _ := generate(trial / 1000)
		last.trace("commonPrefix(%+v, %+v)", a, b)
		got := commonPrefix(slices.Clone(a), slices.Clone(b))
		var problem string
		switch kept := slices.Index(boundaries, got); {
		case kept < 0:
			problem = "that is not a batch boundary of a"
		case kept > len(b) || !slices.Equal(a[:kept], b[:kept]):
			problem = "a keeps a batch that b does not have"
		case kept < min(len(a), len(b)) && a[kept] == b[kept]:
			problem = "a loses a batch that both logs share"
		default:
			continue
		}
		return fmt.Errorf("a = %+v\nb = %+v\nyou returned %d: %s", a, b, got, problem)
	}
	return nil
}
