package lab_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/group"
	"logbook/engine/lab"
)

func TestGroupStory(t *testing.T) {
	s := lab.PlayGroup(4, group.RoundRobin)
	s.Join("a", "b", "c")
	s.Leave("b")
	s.Leave("c")
	require.Equal(t, `generation 1: a joins
  a        flights/0 flights/1 flights/2 flights/3
generation 2: b joins
  a        flights/0 flights/2
  b        flights/1 flights/3
generation 3: c joins
  a        flights/0 flights/3
  b        flights/1
  c        flights/2
generation 4: b leaves
  a        flights/0 flights/2
  c        flights/1 flights/3
generation 5: c leaves
  a        flights/0 flights/1 flights/2 flights/3
`, captureStdout(t, s.Show))
	require.Error(t, s.Commit("c", 4, 1, 50))
	require.Error(t, s.Commit("a", 4, 1, 50))
	require.NoError(t, s.Commit("a", 5, 1, 50))
}

func TestCooperativeGroupStory(t *testing.T) {
	s := lab.PlayGroup(4, group.CooperativeSticky)
	s.Join("a", "b")

	generations := strings.Split(captureStdout(t, s.Show), "generation ")[1:]
	require.Len(t, generations, 3)
	require.Regexp(t, `\n  a +flights/\d flights/\d\n  b *\n$`, generations[1], "a gives up two first")
	require.Regexp(t, `\n  b +flights/\d flights/\d\n$`, generations[2])
}
