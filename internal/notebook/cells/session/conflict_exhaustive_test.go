//go:build unix && exhaustive

package session

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOneCommandForgetsWhatAnEditBreaks(t *testing.T) {
	t.Parallel()
	k := newKernel(t, t.TempDir())
	k.run("type Order struct{ ID int }\nfunc kept(Order) int { return 1 }")

	users := "func (o Order) Get() int { return o.ID }\nvar _ interface{ Get() int } = Order{}\n" +
		"var a, b = pair()\nfunc pair() (int, int) { return f0(Order{}), 0 }\nfunc init() { _ = b }\n"
	for i := range 12 { // more than the compiler reports
		users += fmt.Sprintf("func f%d(o Order) int { return o.ID }\n", i)
	}
	k.run(users)

	const renamed = "type Order struct{ Key int }"
	message := k.fail(renamed)
	assert.Contains(t, message, "in Order.Get: o.ID undefined")
	assert.Contains(t, hintOf(message), "of other cells: Order.Get (cell [2]), f0 (cell [2]), ")
	assert.Contains(t, message, "Then run this cell again")

	const corrected = "func f0(o Order) int { return o.Key }\n%%\nprint(f0(Order{2}), kept(Order{}))"
	keys := strings.Fields(regexp.MustCompile(`%rm (.*)`).FindStringSubmatch(message)[1])
	assert.Len(t, keys, 18)
	for _, key := range keys {
		require.Len(t, k.Forget(key), 1, key)
	}
	k.run(renamed)
	assert.Equal(t, "21", k.run(corrected))
}
