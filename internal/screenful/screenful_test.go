//go:build linux || darwin

package screenful

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func count(n int) {
	for i := 1; i <= n; i++ {
		fmt.Println(i)
	}
}

func recurse() int { return recurse() + 1 } //nolint:staticcheck // the mistake under test

// programs run in a process of their own, since they replace its descriptors.
var programs = map[string]func(){
	"graders": func() {
		for range 2 {
			count(100)
			end := Begin()
			Begin()()
			count(100)
			end()
			Print("verdict\n")
		}
	},
	"println": func() {
		defer Begin()()
		for i := range 100_000 {
			println(i)
			log.Print("\x00")
		}
	},
	"exit": func() {
		Begin()
		count(100)
		log.Fatal("fatal")
	},
	"crash": func() {
		Begin()
		count(100)
		done := make(chan int)
		go func() { panic("lost") }()
		<-done
	},
	"recursion": func() {
		debug.SetMaxStack(1 << 20)
		Begin()
		println(recurse())
	},
	"endless": func() {
		end := Begin()
		flooding := make(chan struct{})
		go func() {
			count(100)
			close(flooding)
			for {
				fmt.Print("again")
			}
		}()

		<-flooding
		Abandon()
		end()
		Print("verdict\n")
		count(100)
		Begin()()
		Print("next verdict\n")
	},
	"unfinished": func() {
		end := Begin()
		fmt.Print("debug")
		end()
		Print("verdict\n")
	},
	"silent": func() {
		end := Begin()
		Abandon()
		end()
		count(100)
	},
}

func TestMain(m *testing.M) {
	if program := programs[os.Args[len(os.Args)-1]]; program != nil {
		program()
		return
	}
	os.Exit(m.Run())
}

func run(t *testing.T, program string) (stdout, stderr string) {
	t.Helper()
	var streams [2]strings.Builder
	cmd := exec.Command(os.Args[0], program)
	cmd.Env = append(os.Environ(), "GORACE=atexit_sleep_ms=0")
	cmd.Stdout, cmd.Stderr = &streams[0], &streams[1]
	require.NoError(t, cmd.Start())
	_ = cmd.Wait()
	return streams[0].String(), streams[1].String()
}

var hundredLines = numbers(1, 20) + "[60 more lines of output (180 bytes) are omitted here]\n" +
	numbers(81, 100)

func TestOnlyAGradersOutputIsLimited(t *testing.T) {
	stdout, _ := run(t, "graders")
	assert.Equal(t, strings.Repeat(numbers(1, 100)+hundredLines+"verdict\n", 2), stdout)
}

func TestVerdictStartsALine(t *testing.T) {
	stdout, _ := run(t, "unfinished")
	assert.Equal(t, "debug\nverdict\n", stdout)
}

func TestStandardErrorIsLimited(t *testing.T) {
	stdout, stderr := run(t, "println")
	assert.Equal(t, headRows, strings.Count(stderr, "\n"))
	assert.Contains(t, stdout, "[199960 more lines")
	assert.Contains(t, stdout, "\n99999\n")
}

func TestLastWordsAreShown(t *testing.T) {
	stdout, stderr := run(t, "exit")
	assert.Contains(t, stdout, "\n100\n")
	assert.Contains(t, stdout+stderr, " fatal\n")

	stdout, stderr = run(t, "crash")
	assert.Contains(t, stdout, "\n100\n")
	assert.Regexp(t, `(?s)^panic: lost\n.*screenful_test\.go`, stderr)
}

func TestEndlessRecursionFitsOnAScreen(t *testing.T) {
	stdout, stderr := run(t, "recursion")
	assert.Regexp(t, `(?s)endless recursion.*screenful\.recurse`, stderr)
	assert.Less(t, strings.Count(stdout+stderr, "\n"), 30)
}

func TestCodeThatGoesOnPrintingDoesNotBuryTheVerdict(t *testing.T) {
	stdout, _ := run(t, "endless")
	assert.Less(t, len(stdout), 10_000)
	assert.True(t, strings.HasSuffix(stdout, "from here on]\nverdict\nnext verdict\n"), stdout)

	stdout, _ = run(t, "silent")
	assert.Equal(t, numbers(1, 100), stdout)
}
