package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
)

// "logbook sim" finds a seed that violates a guarantee, minimizes its fault schedule, saves the schedule with a
// diagram, and reproduces the violation from the saved file.
func TestSimCommand(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "a long enumeration")
	dir := t.TempDir()
	// Build a separate binary without -race, because the race detector makes the simulator nine times slower.
	program := filepath.Join(dir, "logbook")
	built, err := exec.Command("go", "build", "-o", program, ".").CombinedOutput()
	require.NoError(t, err, string(built))
	schedule, picture := filepath.Join(dir, "lost.json"), filepath.Join(dir, "lost.svg")

	out, errOut, code := runProgram(t, program, "", "sim", "--acks", "leader", "--faults", "cut", "--first", "1", "--seeds", "1")
	require.NotZero(t, code, "violations are a failure\n%s", out)
	require.Contains(t, errOut, `1 seed of 1 had violations; to minimize one, run "logbook sim shrink" with the same flags and --first 1`)

	out, errOut, code = runProgram(t, program, "", "sim", "shrink", "--acks", "leader", "--faults", "cut", "--first", "1", "--out", schedule, "--picture", picture)
	require.Zero(t, code, errOut)
	require.Contains(t, out, "violated: offset given twice: ")
	drawn, err := os.ReadFile(picture)
	require.NoError(t, err)
	require.Contains(t, string(drawn), "<svg")

	again, errOut, _ := runProgram(t, program, "", "sim", "replay", schedule)
	require.Contains(t, again, "violated: offset given twice: ", errOut)

	_, errOut, code = runProgram(t, program, "", "sim", "--faults", "gremlins")
	require.Equal(t, 2, code)
	require.Contains(t, errOut, `unknown fault "gremlins"; choose from crash,cut,lossy,slow,disk error,silence,pause,drift,rot,lost disk`)

	out, errOut, code = runProgram(t, program, "", "sim", "--seeds", "2", "--faults", "rot")
	require.NotZero(t, code, "bit rot is detected\n%s%s", out, errOut)
}

func TestSimHelpExplainsEveryFault(t *testing.T) {
	help := findCommand(t, "sim").Long
	for _, fault := range faultKinds {
		require.Contains(t, help, "\n  "+string(fault)+"  ")
	}
}
