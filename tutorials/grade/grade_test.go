package grade

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

// wrong is an incorrect answer, with a substring of the error that its grader must return.
type wrong[F any] struct {
	answer F
	want   string
}

// checkGrader checks that grader accepts every right answer and rejects every mistake for the expected reason.
func checkGrader[F any](t *testing.T, grader func(F) error, right map[string]F, mistakes map[string]wrong[F]) {
	t.Helper()
	checkInSubtests(t, func(_ *testing.T, answer F) error { return grader(answer) }, right, mistakes)
}

// checkInSubtests is checkGrader for a grader that needs to know its subtest.
func checkInSubtests[F any](
	t *testing.T, grader func(*testing.T, F) error, right map[string]F, mistakes map[string]wrong[F],
) {
	t.Helper()
	require.GreaterOrEqual(t, len(right), 2, "right answers")
	require.GreaterOrEqual(t, len(mistakes), 3, "wrong answers")
	for name, answer := range right {
		t.Run("accepts "+name, func(t *testing.T) { require.NoError(t, grader(t, answer)) })
	}
	for name, mistake := range mistakes {
		t.Run("rejects "+name, func(t *testing.T) {
			err := grader(t, mistake.answer)
			require.ErrorContains(t, err, mistake.want)
			t.Log(err)
		})
	}
}

// Every exercise cell links this package, so it must stay light.
func TestDependencies(t *testing.T) {
	testcache.DependOnPackages("./tutorials/grade")
	out, err := exec.Command("go", "list", "-deps").Output()
	require.NoError(t, err)
	for _, heavy := range []string{"/engine/sim\n", "go.etcd.io/raft", "github.com/stretchr/testify", "crypto/tls\n"} {
		require.NotContains(t, string(out), heavy)
	}
}
