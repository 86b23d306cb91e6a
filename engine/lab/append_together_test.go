package lab

import "testing"

func TestWritersShareSyncs(t *testing.T) {
	t.Setenv(scratchEnv, t.TempDir())
	perSecond, alone := AppendTogether(1)
	if perSecond <= 0 || alone > 1 {
		t.Errorf("one writer stores %f records per second, %f per fsync", perSecond, alone)
	}
	if _, together := AppendTogether(16); together <= alone {
		t.Errorf("16 writers store %f records per fsync, one alone %f", together, alone)
	}
}
