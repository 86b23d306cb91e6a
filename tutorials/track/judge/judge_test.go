package judge

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestRunGuarded(t *testing.T) {
	const soon = 10 * time.Millisecond
	free := make(chan struct{})
	defer close(free)
	wrong := errors.New("wrong")
	for _, c := range []struct {
		name string
		run  func() error
		stop string
		says string
	}{
		{"right", func() error { return nil }, "", ""},
		{"wrong", func() error { return wrong }, "", "wrong"},
		{"not written", func() error { panic(YourTurn("write it")) }, "", "your turn: write it"},
		{"panics", func() error { panic("boom") }, NotTried, "panic: boom"},
		{"hangs", func() error { <-free; return nil }, skippedAfterHang, "timed out after 10ms: " +
			"look for an infinite loop or a deadlock, and remove debugging prints"},
	} {
		t.Run(c.name, func(t *testing.T) {
			timeout := time.Minute
			if c.stop == skippedAfterHang {
				timeout = soon
			}
			stop, err := runGuarded(c.run, timeout, memoryLimit)
			assert.Equal(t, c.stop, stop)
			if c.says == "" {
				assert.NoError(t, err)
			} else {
				assert.EqualError(t, err, c.says)
			}
		})
	}
	stop, err := runGuarded(func() error { <-free; return nil }, time.Minute, 0)
	assert.Equal(t, skippedAfterHang, stop)
	assert.ErrorContains(t, err, "used more than 0 MiB of memory")
}

// Stack frames in the standard library, the engine and the graders are skipped.
func TestUserLocation(t *testing.T) {
	stack := func(functions ...string) string {
		var b strings.Builder
		b.WriteString("goroutine 7 [running]:\n")
		for _, f := range functions {
			function, place, _ := strings.Cut(f, " ")
			b.WriteString(function + "(...)\n\t/home/ann/log book/" + place + " +0x1c\n")
		}
		return b.String()
	}
	assert.Equal(t, " at log.go:12", userLocation(stack(
		"panic panic.go:1", "encoding/binary.bigEndian.Uint32 binary.go:137", module+"engine/record.Parse v2.go:3", judgePackage+".located.Read log.go:4",
		module+"mine/log.(*Log).Read mine/log/log.go:12", module+"mine/log.TestLesson02 mine/log/log_test.go:9")))
	assert.Empty(t, userLocation(stack("panic panic.go:1", module+"mine/log.TestLesson02.func1 mine/log/log_test.go:9", judgePackage+".check judge.go:5")))
	assert.Empty(t, userLocation(""))
}
