package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Release 1.4 computed these digests.
func TestLegacyDigest(t *testing.T) {
	for file, want := range map[string]string{
		"testdata/declarations.ipynb": "5ad2016f24305fd8",
		"testdata/processes.ipynb":    "b6215800e8e3ba71",
		"testdata/tests.ipynb":        "57cd6d5412e93f82",
	} {
		n, err := readNotebook(file)
		require.NoError(t, err)
		assert.Equal(t, want, legacyDigest(n), file)
	}
}

func TestCheckAcceptsEarlierReleases(t *testing.T) {
	if ModulePath() != "logbook" {
		t.Skip("make module has edited the tests")
	}
	const releases = "../../engine/internal/apicompat/testdata/"

	r, err := Check(releases + "1.4/experiment.ipynb")
	require.NoError(t, err)
	assert.Empty(t, r.Notes)

	r, err = Check(releases + "1.5.2/experiment.ipynb")
	require.NoError(t, err)
	assert.Empty(t, r.Notes)

	r, err = Check(releases + "1.5/experiment.ipynb")
	require.NoError(t, err)
	require.Len(t, r.Notes, 1)
	assert.Regexp(t, `regenerate.*can corrupt a log.*run: \S+/tools/bin/logbook notebook test`, r.Notes[0])

	r, err = Check(releases + "1.5.1/experiment.ipynb")
	require.NoError(t, err)
	require.Len(t, r.Notes, 1)
	assert.Regexp(t, `regenerate.*1\.5\.1.*run: \S+/tools/bin/logbook notebook test`, r.Notes[0])
}

func TestRelease15Digest(t *testing.T) {
	enterNewModule(t)
	failure := object{"output_type": "error"}
	writeNotebook(t, "n.ipynb", tagged("raises-exception", ran(designs, designsReport, failure)))
	n, err := readNotebook("n.ipynb")
	require.NoError(t, err)

	const computedByRelease = "af399873c151478a"
	assert.Equal(t, computedByRelease, release15Digest(n))
	assert.NotEqual(t, computedByRelease, n.digest(), "the verdicts count")
}
