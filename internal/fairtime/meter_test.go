package fairtime

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMeterAddsUpDescendants(t *testing.T) {
	const h = time.Hour // far more than the CPU time of this test
	proc := fstest.MapFS{}
	set := func(dir, state string, ran, waited time.Duration, children string) {
		proc[dir+"/stat"] = &fstest.MapFile{Data: []byte("1 (a name) " + state + " 0 0")}
		proc[dir+"/schedstat"] = &fstest.MapFile{Data: fmt.Appendf(nil, "%d %d 7\n", ran, waited)}
		proc[dir+"/children"] = &fstest.MapFile{Data: []byte(children)}
	}
	set("self/task/1", "S", 50*h, 50*h, "")
	set("self/task/2", "S", 50*h, 50*h, "3 99 ") // 99 has ended
	set("3/task/3", "R", 50*h, 50*h, "")
	m := &meter{proc: proc}

	first := m.read()
	assert.Less(t, first.ran, h, "the time before the first call does not count")
	assert.Zero(t, first.waited)

	set("self/task/1", "S", 51*h, 52*h, "")
	set("3/task/3", "R", 54*h, 58*h, "4 ")
	set("4/task/4", "S", 16*h, 32*h, "")
	set("5/task/5", "R", 64*h, 64*h, "") // not a descendant
	assert.Equal(t, usage{21 * h, 42 * h}, m.read())

	assert.Equal(t, step, m.read().waited, "thread 3 is still waiting for a core")

	set("3/task/3", "T", 54*h, 58*h, "4 ")
	m.read()
	assert.Zero(t, m.read().waited, "a program that stops itself uses up its limit")
}

func TestMeterFindsARealChild(t *testing.T) {
	if _, err := os.Stat("/proc/thread-self/children"); err != nil {
		t.Skip("this system does not list a thread's children")
	}
	cmd := exec.Command("cat")
	input, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())

	m := &meter{proc: os.DirFS("/proc")}
	m.read()
	assert.Contains(t, m.threads, strconv.Itoa(cmd.Process.Pid))
	assert.Positive(t, m.threads[strconv.Itoa(os.Getpid())].ran)

	require.NoError(t, input.Close())
	require.NoError(t, cmd.Wait())
}
