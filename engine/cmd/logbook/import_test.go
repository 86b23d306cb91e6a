package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

func TestImportCommand(t *testing.T) {
	testcache.DependOn("testdata/seeds")
	t.Parallel()
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}
	a := startBroker(t)
	dir := t.TempDir()
	out, err := exec.Command(python, "../../../testdata/seeds/lay_out.py", dir).CombinedOutput()
	require.NoError(t, err, string(out))
	target := "logbook://" + a.address
	output := a.must("", "import", "pystream", filepath.Join(dir, "pystream/data"), target, "--offsets", filepath.Join(dir, "pystream/offsets"), "--verify")
	assert.Contains(t, output, "verified: the same records")
	assert.Regexp(t, `(?m)^analytics-worker +events/1 +5 +5$`, output)
	_, errOut, code := run(t, "", "import", "kafka-lite", filepath.Join(dir, "kafka-lite"), target, "--verify")
	require.Zero(t, code, errOut)
	assert.Contains(t, errOut, "ends with an incomplete record")
	a.must("", "import", "pystream", filepath.Join(dir, "pystream/cluster-data"), target)

	// The imported records must match expected.tsv, which was generated without Logbook, byte for byte.
	expected, err := os.ReadFile(filepath.Join(dir, "expected.tsv"))
	require.NoError(t, err)
	for topic, kind := range map[string]string{"events": "pystream", "clicks": "kafka-lite", "orders": "pystream-cluster"} {
		got := a.must("", "consume", topic, "--encoding", "hex", "--format", `%t\t%p\t%o\t%k\t%s\n`)
		var want []string
		for row := range strings.SplitSeq(strings.TrimSpace(string(expected)), "\n") {
			if f := strings.Split(row, "\t"); f[0] == kind {
				want = append(want, strings.Join([]string{f[1], f[2], f[3], strings.Trim(f[5], "-"), f[6]}, "\t"))
			}
		}
		assert.ElementsMatch(t, want, strings.Split(strings.TrimSuffix(got, "\n"), "\n"), topic)
	}
}

func TestImportRefusesUnreadSegments(t *testing.T) {
	const segment = "00000000000000000000.log"
	for name, c := range map[string]struct {
		read, other, flags string
		refused            bool
	}{
		"older segment":   {"t/0/00000000000000000047.log", "t/0/" + segment + ".gz", "", true},
		"selected topic":  {"t/0/00000000000000000047.log", "t/0/" + segment + ".1", " --topic t", true},
		"whole topic":     {"t/0/" + segment, "u-0/" + segment + ".bak", "", true},
		"whole partition": {"t/0/" + segment, "t/1/" + segment + ".gz", "", true},
		"whole directory": {"t/0/00000000000000000000.index", "t/0/" + segment + ".gz", "", true},
		"index":           {"t/0/" + segment, "t/0/00000000000000000000.index", "", false},
		"excluded topic":  {"t/0/" + segment, "u-0/" + segment + ".bak", " --topic t", false},
	} {
		dir := t.TempDir()
		for _, file := range []string{c.read, c.other} {
			path := filepath.Join(dir, file)
			require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
			require.NoError(t, os.WriteFile(path, nil, 0o600))
		}

		for _, command := range []string{"import kafka-lite ", "copy kafka-lite://"} {
			target := t.TempDir()
			end := runCommand(t.Context(), nil, io.Discard, command+dir+" "+target+" --verify"+c.flags)
			if !c.refused {
				assert.Zero(t, end.code, "%s: %s", name, end.stderr)
				continue
			}

			assert.Equal(t, exitFailed, end.code, name)
			assert.Contains(t, end.stderr, filepath.Join(dir, c.other), name)
			assert.NotContains(t, end.stderr, filepath.Join(dir, c.read), name)
			assert.NoDirExists(t, filepath.Join(target, "topics", "t"), name)
		}
	}
}
