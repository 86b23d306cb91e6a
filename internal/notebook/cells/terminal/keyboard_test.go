package terminal

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOneBoxForEachRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type box struct {
			prompt string
			answer func(string)
		}
		boxes := make(chan box, 10)
		r, w := io.Pipe()
		k := &Keyboard{Input: w, ShowBox: func(prompt string, _ bool, answer func(string)) {
			boxes <- box{prompt, answer}
		}}
		typed := make(chan []byte)
		go func() {
			data, _ := io.ReadAll(r)
			typed <- data
		}()

		var isWaiting atomic.Bool
		ended := make(chan struct{})
		defer close(ended)
		go k.watch(isWaiting.Load, ended)

		time.Sleep(time.Minute)
		require.Empty(t, boxes, "the program does not read")

		isWaiting.Store(true)
		time.Sleep(time.Millisecond)
		k.Ask("name", false)
		for _, step := range [][2]string{{"name", "Ada"}, {"", "é"}, {"", endOfInput}} {
			time.Sleep(time.Minute)
			require.Len(t, boxes, 1)
			b := <-boxes
			assert.Equal(t, step[0], b.prompt)
			b.answer(step[1])
		}
		assert.Equal(t, "Ada\né\n", string(<-typed))
	})
}
