package cells_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/notebook/cells"
)

func TestReach(t *testing.T) {
	x, err := cells.Split(`func deep() {}
func helper() { deep() }
type List[T any] []T
func (l *List[T]) Len() int { helper(); return 0 }
func (List[T]) Ask() { input() }
func input() {}
type Other int
func (Other) Len() int { return size }
const first, size = 1, 2
func even() { odd() }
func odd() { even() }
func init() { input() }`).Parse()
	require.NoError(t, err)
	all := x.Declarations(1)

	for _, c := range []struct{ code, mayNeed, calls string }{
		{"helper()", "deep helper", "deep helper"},
		{"even()", "even odd", "even odd"},
		{"_ = size", "first", "first"},
		{"x.helper(); x.Len()", "", ""},
		{"sort.Sort(List[int]{})", "deep helper List List~Len List~Ask input", "List"},
		{"new(List[int]).Len()", "deep helper List List~Len List~Ask input", "deep helper List List~Len"},
	} {
		cell, err := cells.Split("%%\n" + c.code).Parse()
		require.NoError(t, err)
		uses := cells.Uses(cell.Main.Body)

		reach := func(rule cells.Rule) string {
			var keys []string
			reached := cells.Reach(uses, all, rule)
			for _, d := range all {
				if rule(reached, d) {
					keys = append(keys, d.Keys[0])
				}
			}
			return strings.Join(keys, " ")
		}
		assert.Equal(t, c.mayNeed, reach(cells.MayNeed), c.code)
		assert.Equal(t, c.calls, reach(cells.Calls), c.code)
		assert.Equal(t, cells.Uses(cell.Main.Body), uses, "Reach changed its argument")
	}
}

func TestNeedsEqualsReach(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	forms := []string{
		"func n%d() { n%d(); x.n%d() }", "var n%d = n%d + n%d", "const n%d, n%d = 1, n%d",
		"type n%d struct{ a n%d; b n%d }", "func (n%d) m%d() { n%d() }",
	}
	for range 200 {
		var all []*cells.Declaration
		for range 20 {
			code := fmt.Sprintf(forms[random.N(len(forms))], random.N(20), random.N(20), random.N(20))
			x, err := cells.Split(code).Parse()
			require.NoError(t, err)
			all = append(all, x.Declarations(1)...)
		}

		needs := cells.Needs(all)
		for _, d := range all {
			require.Equal(t, cells.Reach(d.Uses, all, cells.MayNeed), needs(d.Uses), d.Text)
		}
	}
}

func TestRunsAtStart(t *testing.T) {
	for code, want := range map[string]bool{
		"func init() {}":          true,
		"func init_a() {}":        true,
		"var _ = fill()":          true,
		"var ok = func() {}()":    true,
		"var a = list[0]":         true,
		"var a = 1 / n":           true,
		"var a = <-c":             true,
		"var f = func() { g() }":  false,
		"var m = make([]int, 3)":  false,
		"var e = errors.New(`a`)": false,
		"var a int":               false,
		"func (T) init() {}":      false,
	} {
		x, err := cells.Split(code).Parse()
		require.NoError(t, err)
		assert.Equal(t, want, x.Declarations(1)[0].RunsAtStart(), code)
	}
}
