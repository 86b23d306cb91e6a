//go:build exhaustive

package commitlog_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/commitlog"
	"logbook/engine/vfs"
)

// buildEarlier builds testdata/earlier with the engine of release 1.6.0, and returns a function that
// runs it and returns its lines.
func buildEarlier(t *testing.T) func(args ...string) []string {
	const release = "85ad7582"
	if exec.Command("git", "cat-file", "-e", release).Run() != nil {
		t.Skip("release 1.6.0 is not in this clone's history")
	}
	run := func(dir string, args ...string) []string {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return strings.Split(strings.TrimSpace(string(out)), "\n")
	}

	tree := t.TempDir()
	run("../..", "git", "archive", "-o", filepath.Join(tree, "release.tar"), release,
		"go.mod", "go.sum", "engine", "internal")
	run(tree, "tar", "-xf", "release.tar")
	require.NoError(t, os.CopyFS(filepath.Join(tree, "earlier"), os.DirFS("testdata/earlier")))
	run(tree, "go", "build", "-trimpath", "-o", "program", "./earlier")

	return func(args ...string) []string {
		return run(tree, append([]string{filepath.Join(tree, "program")}, args...)...)
	}
}

// exportLog copies the directory "log" to the real disk.
func exportLog(t *testing.T, disk *vfs.Mem) string {
	dir := t.TempDir()
	for _, name := range disk.Files("log") {
		data, err := vfs.ReadFile(disk, name, 1<<20)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, filepath.Base(name)), data, 0o600))
	}
	return dir
}

// listRecords formats a log's records as testdata/earlier does.
func listRecords(t *testing.T, l *commitlog.Log) (list string) {
	for r, err := range l.Records(l.StartOffset()) {
		require.NoError(t, err)
		list += fmt.Sprintf(" %d=%q", r.Offset, r.Value)
	}
	return list
}

func TestRollbackOfMergedSegments(t *testing.T) {
	earlier := buildEarlier(t)

	t.Run("its own segments are merged", func(t *testing.T) {
		dir := t.TempDir()
		earlier("write", dir, "300")
		want := earlier("read", dir)

		l := &clockedLog{t: t, Log: open(t, dir, commitlog.Options{})}
		l.SetMergeSpan(0)
		assert.Equal(t, 299, l.compact().Merged)
		require.NoError(t, l.Close())
		assert.Equal(t, want, earlier("read", dir))
	})

	t.Run("a crash leaves unlisted rolls", func(t *testing.T) {
		l := withUnlistedRolls(t)
		got := earlier("read", exportLog(t, l.disk.LosePower()))
		assert.Equal(t, []string{"opened" + listRecords(t, l.Log)}, got)
	})

	for name, scenario := range mergeScenarios {
		t.Run("a crash in "+name, func(t *testing.T) {
			var dirs, want, whats []string
			expect := func(disk *vfs.Mem, line, what string) {
				dirs = append(dirs, exportLog(t, disk))
				want, whats = append(want, line), append(whats, what)
			}

			l := scenario(t)
			atEachCrash(l.disk, 4, 1, func(disk *vfs.Mem, what string) {
				crashed := disk.Kill()
				recovered := open(t, "log", commitlog.Options{FS: disk})
				records := listRecords(t, recovered)

				// Only a merge that is committed but unfinished may need the repair.
				if !isMerging(t, crashed, disk) {
					expect(crashed, "opened"+records, what)
					return
				}
				expect(crashed, "repaired"+records, what)
				expect(disk, "opened"+records, what+", and a start of this release")
			})
			l.compactAll()
			l.disk.After = nil

			got := earlier(append([]string{"read"}, dirs...)...)
			require.Len(t, got, len(want))
			for i := range want {
				assert.Equal(t, want[i], got[i], whats[i])
			}
			t.Logf("%d states, %d of them repaired", len(got), strings.Count(fmt.Sprint(got), "repaired"))
		})
	}
}

// isMerging reports whether recovery has removed segments, or shortened the checkpoint's list of them.
func isMerging(t *testing.T, crashed, recovered *vfs.Mem) bool {
	listed := func(disk *vfs.Mem) int {
		data, err := vfs.ReadFile(disk, "log/checkpoint", 1<<20)
		require.NoError(t, err)
		return strings.Count(string(data), "end_offset")
	}
	return listed(recovered) < listed(crashed) || len(segmentFiles(recovered)) < len(segmentFiles(crashed))
}
