package main

import (
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/commitlog"
	"logbook/engine/server/servertest"
)

// The copy and import commands reject a source that is not a data directory, or a target inside the source, without
// modifying the source.
func TestCopyLeavesSourceUnchanged(t *testing.T) {
	dir := t.TempDir()
	log, other := filepath.Join(dir, "log"), filepath.Join(dir, "other")
	e, err := engine.Open(log, engine.Options{})
	require.NoError(t, err)
	require.NoError(t, e.Close())
	require.NoError(t, os.MkdirAll(filepath.Join(other, "events"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(other, "events", "topic.meta"), []byte(`{"version":1,"name":"events","partition_count":1}`), 0o600))
	one, err := commitlog.Open(filepath.Join(dir, "one"), commitlog.Options{})
	require.NoError(t, err)
	require.NoError(t, one.Close())
	require.NoError(t, os.Symlink(log, filepath.Join(dir, "link")))
	for _, c := range []struct {
		typed []string
		want  string
	}{
		{[]string{"copy", other, filepath.Join(dir, "new")}, "not a Logbook data directory"},
		{[]string{"copy", filepath.Join(dir, "one"), filepath.Join(dir, "new")}, "is a single partition"},
		{[]string{"copy", dir, filepath.Join(dir, "new")}, "did you mean " + filepath.Join(dir, "link")},
		{[]string{"copy", log, log + "/"}, "is inside the source"},
		{[]string{"copy", log, filepath.Join(dir, "link")}, "is inside the source"},
		{[]string{"copy", log, filepath.Join(log, "not", "there")}, "is inside the source"},
		{[]string{"import", "pystream", other, other}, "is inside the source"},
		{[]string{"import", "pystream", other, filepath.Join(other, "new")}, "is inside the source"},
	} {
		root := rootCommand()
		root.SetArgs(c.typed)
		assert.ErrorContains(t, root.ExecuteContext(t.Context()), c.want, "%v", c.typed)
	}
	left, err := os.ReadDir(other)
	require.NoError(t, err)
	assert.Len(t, left, 1)
	assert.NoDirExists(t, filepath.Join(dir, "new"))
}

// The directory of one cluster member must not be opened as a standalone log.
func TestCopyRejectsClusterMemberDirectory(t *testing.T) {
	dir := t.TempDir()
	cluster, err := servertest.Start(dir, 3, nil)
	require.NoError(t, err)
	require.NoError(t, cluster.Close())
	brokers, err := fs.Glob(os.DirFS(dir), "*/__cluster_metadata")
	require.NoError(t, err)
	require.Len(t, brokers, 3)
	root := rootCommand()
	root.SetArgs([]string{"copy", filepath.Join(dir, filepath.Dir(brokers[0])), filepath.Join(t.TempDir(), "new")})
	require.ErrorContains(t, root.ExecuteContext(t.Context()), "belongs to one broker of a cluster; start the cluster")
}

// With an unreachable broker, copy fails within --timeout and does not create the target.
func TestCopyWithUnreachableBroker(t *testing.T) {
	source, target := t.TempDir(), filepath.Join(t.TempDir(), "new")
	e, err := engine.Open(source, engine.Options{})
	require.NoError(t, err)
	require.NoError(t, e.Close())
	refused := refusingAddress(t)
	for _, typed := range [][]string{
		{"copy", "logbook://" + refused, target}, {"copy", "kafka://" + refused, target},
		{"copy", source, "logbook://" + refused}, {"check", "logbook://" + refused},
	} {
		root := rootCommand()
		root.SetArgs(append(typed, "--timeout", "100ms"))
		err := root.ExecuteContext(t.Context())
		code, _ := classifyError(err)
		assert.Equal(t, exitUnreachable, code, "%v: %v", typed, err)
	}
	assert.NoDirExists(t, target)
}

func TestInterruptedFollowKeepsEarlierErrorsAndResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := newCopySource(t), t.TempDir()
		mustRunCommand(t, "", "topic create u -b "+from)
		mustRunCommand(t, "a\n", "produce u -b "+from)
		mustRunCommand(t, "", "topic create u -b "+to)
		mustRunCommand(t, "other\n", "produce u -b "+to)

		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, interrupt)
		line := "copy " + from + " " + to + " --verify --follow "
		end := runCommand(ctx, nil, io.Discard, line+"1h")
		assert.True(t, end.interrupted)
		assert.Empty(t, end.stdout)
		assert.Contains(t, end.stderr, "not a copy")
		assert.Contains(t, end.stderr, "resume")

		assert.Contains(t, mustRunCommand(t, "", line+"1s --topic t"), "verified")
		assert.Equal(t, "billing\n", mustRunCommand(t, "", "group list -b "+to))
	})
}

func TestCopyOfAnUnknownGroupFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := newCopySource(t)
		for flags, code := range map[string]int{
			"--group biling":                     exitUnknown,
			"--group biling --follow 1s":         exitUnknown,
			"--group billing,biling --follow 1s": exitUnknown,
			"--group billing --follow 1s":        0,
		} {
			end := runCommand(t.Context(), nil, io.Discard, "copy --verify "+from+" "+t.TempDir()+" "+flags)
			assert.Equal(t, code, end.code, flags)
			assert.Equal(t, code == 0, strings.Contains(end.stdout, "verified"), flags)
		}
	})
}

func TestCopyToATargetWithAGroupOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := t.TempDir(), t.TempDir()
		mustRunCommand(t, "", "topic create t -b "+from)
		mustRunCommand(t, "a\n", "produce t -b "+from)
		mustRunCommand(t, "", "copy "+from+" "+to)
		mustRunCommand(t, "", "consume t --group reports,daily --count 1 -b "+to)
		mustRunCommand(t, "b\n", "produce t -b "+from)

		end := runCommand(t.Context(), nil, io.Discard, "copy "+from+" "+to)
		require.Contains(t, end.stderr, "`--skip-group reports,daily`")

		mustRunCommand(t, "", "copy --verify --skip-group reports,daily "+from+" "+to)
		end = runCommand(t.Context(), nil, io.Discard, "consume t --group reports,daily --count 1 -b "+to)
		assert.Equal(t, "b\n", end.stdout)
	})
}

// noteHook calls a function for each note that a command prints.
type noteHook func()

func (h noteHook) Write(b []byte) (int, error) {
	if strings.HasPrefix(string(b), "note:") {
		h()
	}
	return len(b), nil
}

func TestFollowCopiesAGroupThatAppears(t *testing.T) {
	t.Parallel()
	broker := startBroker(t)
	broker.must("", "topic", "create", "t")

	create := noteHook(func() { broker.must("", "group", "reset", "late", "t") })
	line := "copy logbook://" + broker.address + " " + t.TempDir() + " --group late --follow 1ms"
	end := runCommand(t.Context(), nil, create, line)
	assert.Zero(t, end.code, end.stderr)
	assert.Contains(t, end.stdout, "late")
}
