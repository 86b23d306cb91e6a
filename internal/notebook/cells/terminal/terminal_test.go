//go:build unix

package terminal

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// interruptScript interrupts a script once it has printed a line. The script's descriptors 3 and 4
// are the other ends of the files that it returns.
func interruptScript(t *testing.T, term *Terminal, script string) (from3, to4 *os.File) {
	t.Helper()
	from3, fd3, err := os.Pipe()
	require.NoError(t, err)
	fd4, to4, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() {
		from3.Close()
		to4.Close()
	})

	r, w := io.Pipe()
	term.Stdout, term.Stderr = w, io.Discard
	cmd := exec.Command("sh", "-c", script)
	cmd.ExtraFiles = []*os.File{fd3, fd4}
	require.NoError(t, term.Start(cmd))
	fd3.Close()
	fd4.Close()

	_, err = bufio.NewReader(r).ReadString('\n')
	require.NoError(t, err)
	r.Close()

	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	assert.Error(t, term.Wait(ctx, cmd))
	return from3, to4
}

func TestInterruptEndsEveryDescendant(t *testing.T) {
	for script, grace := range map[string]time.Duration{
		`sh -c 'echo started; exec sleep 3600'; true`:  time.Hour,
		`trap '' INT; sleep 3600 & echo started; wait`: 0,
		`sleep 3600 & echo started; wait`:              0,
	} {
		from3, _ := interruptScript(t, &Terminal{Grace: grace}, script)
		_, err := io.ReadAll(from3) // until no process has the descriptor
		assert.NoError(t, err)
	}
}

func TestInterruptDoesNotWaitForAnOrphan(t *testing.T) {
	interruptScript(t, &Terminal{}, `(cat <&4 &); echo started; exec sleep 3600`)
}

func TestInterruptLeavesASparedProcess(t *testing.T) {
	t.Setenv("JOB", "echo started; read -r line <&4; echo $line >&3 # spared")
	term := &Terminal{Spares: func(line string) bool { return strings.Contains(line, "# spared") }}
	from3, to4 := interruptScript(t, term, `sh -c "$JOB" & wait`)

	_, err := to4.WriteString("alive\n")
	require.NoError(t, err)
	got, err := io.ReadAll(from3)
	require.NoError(t, err)
	assert.Equal(t, "alive\n", string(got))
}
