package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
)

// startKernel gives the test the saved values of a new kernel.
func startKernel(t *testing.T) { t.Setenv("GONB_TMP_DIR", t.TempDir()) }

func panicText(f func()) (text string) {
	defer func() { text = fmt.Sprint(recover()) }()
	f()
	return ""
}

func roundTrip[T any](t *testing.T, value T) {
	t.Helper()
	Save("v", value)
	assert.Equal(t, value, Load[T]("v"))
}

type tree struct {
	Value       int
	Left, Right *tree
}

func TestValuesComeBackWhole(t *testing.T) {
	type key struct{ A, B int }
	type row struct {
		Gap   time.Duration
		At    time.Time
		Err   error
		Count *int
		Big   *big.Int
		Lost  map[key][]string
	}

	for _, dir := range []string{"", t.TempDir()} {
		t.Setenv("GONB_TMP_DIR", dir)

		roundTrip(t, 0)
		roundTrip(t, "\xff\x00")
		roundTrip(t, math.Inf(-1))
		roundTrip(t, [2]bool{false, true})
		roundTrip(t, []row(nil))
		roundTrip(t, (*row)(nil))
		roundTrip(t, map[string]int{})
		roundTrip(t, &tree{Left: &tree{}, Right: &tree{Value: 2}})
		roundTrip(t, []row{{}, {
			Gap: time.Second, At: time.Unix(1e9, 1).UTC(), Count: new(3), Big: big.NewInt(7),
			Lost: map[key][]string{{1, 2}: {"a", ""}},
		}})

		roundTrip(t, record.Record{Key: []byte("a tombstone")})

		Save("v", []int{})
		assert.Empty(t, Load[[]int]("v"))

		Save("v", []float64{math.NaN()})
		assert.True(t, math.IsNaN(Load[[]float64]("v")[0]))
	}
}

func TestValueChangesOnlyWhenItIsSavedAgain(t *testing.T) {
	startKernel(t)
	rows := []int{1}
	Save("rows", rows)
	Save("Rows", []int{7})
	Save("../rows", []int{8})

	rows[0] = 2
	Load[[]int]("rows")[0] = 3
	assert.Equal(t, []int{1}, Load[[]int]("rows"))

	Save("rows", rows)
	assert.Equal(t, []int{2}, Load[[]int]("rows"))

	assert.Equal(t, `lab: cannot load "row": the saved values are ["../rows" "Rows" "rows"]; `+
		`correct the name, or run the cell that calls lab.Save("row", …)`,
		panicText(func() { Load[[]int]("row") }))

	startKernel(t)
	assert.Equal(t, `lab: cannot load "rows": nothing has been saved since the kernel started; `+
		`run the cell that calls lab.Save("rows", …)`, panicText(func() { Load[[]int]("rows") }))
}

func TestLoadRefusesAnotherType(t *testing.T) {
	startKernel(t)
	{
		type inner struct{ Lost int }
		type row struct{ Counts inner }
		Save("rows", []row{{inner{1}}})
	}

	const changed = `the definition of []lab.row has changed since it was saved; ` +
		`run the cell that calls lab.Save("rows", …) again`
	for name, load := range map[string]func(){
		"a new field": func() {
			type inner struct{ Lost, Doubled int }
			type row struct{ Counts inner }
			Load[[]row]("rows")
		},
		"a renamed field": func() {
			type inner struct{ Missing int }
			type row struct{ Counts inner }
			Load[[]row]("rows")
		},
		"another unit": func() {
			type inner struct{ Lost time.Duration }
			type row struct{ Counts inner }
			Load[[]row]("rows")
		},
	} {
		assert.Contains(t, panicText(load), changed, name)
	}

	assert.Contains(t, panicText(func() { Load[[]int]("rows") }),
		"it was saved as []lab.row, not as []int; use lab.Load[[]lab.row], or run the cell")

	type inner struct{ Lost int }
	type row struct{ Counts inner }
	assert.Equal(t, []row{{inner{1}}}, Load[[]row]("rows"), "the same definition, declared again")
}

func TestSaveRefusesWhatWouldNotComeBack(t *testing.T) {
	type private struct{ Seed, lost int }
	type failed struct{ Err error }
	type stamped struct {
		time.Time
		Lost int
	}
	type optional struct{ Lost *int }
	type nested map[string]nested

	shared, cycle, loop := &tree{Value: 1}, &tree{}, nested{}
	cycle.Left, loop["a"] = cycle, loop

	startKernel(t)
	Save("v", 1)
	for want, save := range map[string]func(){
		"value[0].lost is not exported":     func() { Save("v", []private{{1, 2}}) },
		`value["a"].Err is in an interface`: func() { Save("v", map[string]failed{"a": {errors.New("x")}}) },
		"value is in an interface":          func() { Save[any]("v", 1) },
		"value.Time is embedded":            func() { Save("v", stamped{time.Now(), 1}) },
		"value.Lost points to a zero":       func() { Save("v", optional{new(0)}) },
		"value.Right points to the same":    func() { Save("v", tree{Left: shared, Right: shared}) },
		"value.Left points to the same":     func() { Save("v", cycle) },
		"contains itself":                   func() { Save("v", loop) },
		"value.F is a func":                 func() { Save("v", struct{ F func() }{func() {}}) },
		"value[0].Value is an empty []byte": func() { Save("v", []record.Record{{Value: []byte{}}}) },
		`value["a"] is an empty []byte`:     func() { Save("v", map[string]json.RawMessage{"a": {}}) },
		"nil element":                       func() { Save("v", []*tree{nil}) },
		"a name of 1 to 100 bytes":          func() { Save(strings.Repeat("v", 101), 1) },
	} {
		text := panicText(save)
		assert.Contains(t, text, want)
		assert.Less(t, len(text), 300)
		require.Equal(t, 1, Load[int]("v"), "a refusal keeps the earlier value")
	}
}
