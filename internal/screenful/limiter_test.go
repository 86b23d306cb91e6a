package screenful

import (
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
)

// numbers returns the lines from first to last.
func numbers(first, last int) string {
	var b strings.Builder
	for i := first; i <= last; i++ {
		fmt.Fprintln(&b, i)
	}
	return b.String()
}

// limit returns both streams after a script has used a limiter.
func limit(script func(*limiter)) (stdout, stderr string) {
	var streams [2]strings.Builder
	l := newLimiter([2]io.Writer{&streams[0], &streams[1]})
	script(l)
	l.flush()
	return streams[0].String(), streams[1].String()
}

func TestShortOutputIsUnchanged(t *testing.T) {
	long := strings.Repeat("é", 1000) + "\n"
	stdout, stderr := limit(func(l *limiter) {
		l.write(standardOutput, []byte(numbers(1, 15)+long))
		l.write(standardError, []byte(numbers(1, 15)+"a"))
		l.keep([]byte("kept\n"))
		l.write(standardOutput, []byte("b"))
	})
	assert.Equal(t, numbers(1, 15)+long+"kept\nb", stdout)
	assert.Equal(t, numbers(1, 15)+"a", stderr)
}

func TestLongOutputKeepsBothEndsAndTheGradersLines(t *testing.T) {
	stdout, stderr := limit(func(l *limiter) {
		l.write(standardError, []byte(numbers(1, 50)))
		l.keep([]byte("first\n"))
		l.write(standardError, []byte(numbers(51, 95)))
		l.keep([]byte("second\n"))
		l.write(standardError, []byte(numbers(96, 99)+"unfinished"))
	})
	assert.Equal(t, numbers(1, 20), stderr)
	assert.Equal(t, "first\n[60 more lines of output (180 bytes) are omitted here]\n"+
		numbers(81, 95)+"second\n"+numbers(96, 99)+"unfinished\n", stdout)
}

func TestFloodDoesNotPushOutTheOtherStream(t *testing.T) {
	stdout, _ := limit(func(l *limiter) {
		l.write(standardOutput, []byte(numbers(1, 30)))
		l.write(standardError, []byte("fatal\n"))
		l.write(standardOutput, []byte(numbers(31, 100)))
	})
	assert.Contains(t, stdout, "omitted here]\nfatal\n"+numbers(82, 100))
}

func TestResultDoesNotDependOnTheWrites(t *testing.T) {
	text := strings.Repeat("a€", 50_000) + numbers(1, 5) + strings.Repeat("😀", 3000)
	want, _ := limit(func(l *limiter) { l.write(standardOutput, []byte(text)) })
	assert.True(t, utf8.ValidString(want))
	assert.Less(t, len(want), (headRows+tailRows+1)*(rowBytes+utf8.UTFMax))

	for seed := range uint64(5) {
		random := rand.New(rand.NewPCG(seed, 0))
		got, _ := limit(func(l *limiter) {
			for rest := []byte(text); len(rest) > 0; {
				n := min(len(rest), 1+random.IntN(500))
				l.write(standardOutput, rest[:n])
				rest = rest[n:]
				assert.LessOrEqual(t, len(l.tail), tailRows)
			}
		})
		assert.Equal(t, want, got, "seed %d", seed)
	}
}
