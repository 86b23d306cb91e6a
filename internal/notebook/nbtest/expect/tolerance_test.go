package expect

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func passesWith(t *testing.T, rules, saved, printed string) bool {
	s := savedCell(t, rules, saved).Expected()
	require.NoError(t, s.Err)
	c := Comparison{Want: s.Output, AnyOrder: s.AnyOrder, Tolerance: s.Tolerance}
	_, problem := c.Compare(Output{Stdout: printed}, "/lab")
	return problem == ""
}

func TestToleranceEqualsArithmetic(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		percent, plain := random.N(30), random.N(4)
		saved := random.N(40)
		got := max(0, saved+random.N(13)-6)
		distance := max(got-saved, saved-got)
		isInShare := 100*distance <= percent*saved

		rule := fmt.Sprintf("// test: tolerance %d%% %d", percent, plain)
		want := (saved == 0) == (got == 0) && (isInShare || distance <= plain)
		row := func(n int) string { return fmt.Sprintf("kill  %-4d records", n) }
		require.Equal(t, want, passesWith(t, rule, row(saved), row(got)), "%s: %d for %d", rule, got, saved)

		gap := func(n int) string { return fmt.Sprint("gap ", time.Duration(n)*1900*time.Millisecond) }
		require.Equal(t, isInShare, passesWith(t, rule, gap(saved), gap(got)), "%s: %s for %s", rule, gap(got), gap(saved))
	}
}

// The oracle tries every order.
func TestToleranceInAnyOrder(t *testing.T) {
	var fitsInSomeOrder func(saved, got []int) bool
	fitsInSomeOrder = func(saved, got []int) bool {
		for i, s := range saved {
			rest := slices.Concat(saved[:i], saved[i+1:])
			if 10*max(got[0]-s, s-got[0]) <= s && fitsInSomeOrder(rest, got[1:]) {
				return true
			}
		}
		return len(saved) == 0
	}

	random := rand.New(rand.NewPCG(1, 2))
	text := func(numbers []int) string {
		return strings.ReplaceAll(strings.Trim(fmt.Sprint(numbers), "[]"), " ", "\n")
	}
	for range 300 {
		var saved, got []int
		for range 1 + random.N(5) {
			saved, got = append(saved, 100+random.N(30)), append(got, 100+random.N(30))
		}
		passes := passesWith(t, "// test: tolerance 10%\n// test: ignore order", text(saved), text(got))
		require.Equal(t, fitsInSomeOrder(saved, got), passes, "%v for %v", got, saved)
	}
}

func TestToleranceKeepsConclusions(t *testing.T) {
	const steps = "a (steps): 0 at 1, 40 at 1, 60 at 2, 100 at 45,"
	for _, c := range []struct {
		limits, saved, printed string
		passes                 bool
	}{
		{"10%", "990  x\n5    y", "1,020  x\n5      y", true},
		{"10 %", "12k at 999ms", "12500 at 1.05s", true},
		{"500ms", "max 0s", "max 300ms", true},
		{"1%, 2", "3", "1", true},
		{"500ms", "3 in 1s", "4 in 1s", false},
		{"90% 5", "lost 0", "lost 1", false},
		{"90% 5", "lost 1", "lost 0", false},
		{"90% 5", "by -1", "by 1", false},
		{"90% 1h", "max 9s", "max forever", false},
		{"90%", "p99 of KIP-848", "p95 of KIP-848", false},
		{"90%", "KIP-848", "KIP-849", false},
		{"90%", "2026-01-02", "2026-01-03", false},
		{"90%", "safe 10", "unsafe 10", false},
		{"10%", "10\n20", "20\n10", false},
		{"10%", "10\n20", "10", false},
		{"10%", "10", "10\n10", false},
		{"10%\n// test: ignore order", "10\n20", "21\n11", true},
		{"10%\n// test: ignore order", "10\n20\n30\n40", "31\n41\n11\n21", true},
		{"10%\n// test: ignore order", "10\n20\n30", "31\n29\n11", false},
		{"1% 20% 1 5 1s 1ms", "100 10 1s", "119 15 2s", true},
		{"10%", steps, "a (steps): 0 at 1.2, 55 at 2.1, 100 at 44,", true},
		{"10%", steps, "a (steps): 0 to 100 at 1 to 44 (200 points, checksum 1f), such as 0 at 1, 50 at 2, 100 at 44,", true},
		{"10%", steps, "a (steps): 0 at 1, 40 at 1, 60 at 3, 100 at 45,", false},
		{"10%", steps, "a (steps): 0 at 1, 40 at 1, 60 at 2, 100 at 60,", false},
	} {
		assert.Equal(t, c.passes, passesWith(t, "// test: tolerance "+c.limits, c.saved, c.printed), "%+v", c)
	}
	assert.False(t, passesWith(t, "", "1000", "1001"), "the default is exact")

	for _, limits := range []string{"", "10 percent", "-5%", "1s%"} {
		assert.ErrorContains(t, savedCell(t, "// test: tolerance "+limits, "").Expected().Err, "such as 10%")
	}
}

func TestSuggestToleranceOnlyForNoise(t *testing.T) {
	for _, c := range []struct {
		first, second string
		want          Tolerance
	}{
		{"100 3", "", nil},
		{"104 3", "104 3", nil},
		{"104 3", "102 3", Tolerance{"5%"}},
		{"104 3", "88 3", Tolerance{"25%"}},
		{"100 1", "100 3", Tolerance{"25%", "3"}},
		{"140 3", "141 3", nil},
		{"300 3", "", nil},
		{"100 0", "", nil},
	} {
		comparison := Comparison{Want: Output{Stdout: "100 3"}}
		got := comparison.SuggestTolerance(Output{Stdout: c.first}, func() (Output, bool) {
			assert.NotEmpty(t, c.second, "no second run is needed for %s", c.first)
			return Output{Stdout: c.second}, true
		})
		assert.Equal(t, c.want, got, "%+v", c)
	}
}
