package measure

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/replica"
)

func tableText[T any](rows []T, fields ...string) string {
	return newTable(newDataset(rows), fields).Text()
}

func panicText(f func()) (text string) {
	defer func() { text = fmt.Sprint(recover()) }()
	f()
	return ""
}

type Tally struct {
	Lost int `unit:"records"`
}

func (Tally) String() string { return "not shown" }

type outcome struct {
	Acks   replica.Acks
	MinISR int
	Tally
	Gap  time.Duration
	Gaps []time.Duration
}

var outcomes = []outcome{
	{replica.OnLeader, 1, Tally{1200}, 602_481_733, []time.Duration{3e6, 1e6, 1e6}},
	{replica.Quorum, 2, Tally{0}, 9 * time.Second, []time.Duration{2e6}},
}

func TestTable(t *testing.T) {
	assert.Equal(t, `2 rows
Acks      MinISR  Lost  Gap      Gaps
acks=1    1       1200  602.5ms  median 1ms, max 3ms
acks=all  2       0     9s       median 2ms, max 2ms`, tableText(outcomes))

	assert.Equal(t, "1 row\nLost  Acks\n1200  acks=1", tableText(outcomes[:1], "Lost", "Acks"))
	assert.Equal(t, "0 rows", tableText([]outcome{}))
	assert.Equal(t, "2 rows\nvalue\n0.333333\nNaN", tableText([]float64{1.0 / 3, math.NaN()}))
	assert.Equal(t, `measure: the rows have no field "lost"; use one of Acks, MinISR, Lost, Gap, Gaps`,
		panicText(func() { ShowTable([]outcome{}, "lost") }))
}

func TestTableOfUnusualFields(t *testing.T) {
	type row struct {
		took   time.Duration
		At     time.Time
		Before *Tally
		Err    error
		Key    []byte
		Next   *row
		Do     func()
	}

	rows := []*row{
		{
			took: time.Second, At: time.Unix(1e9, 0).UTC(), Before: &Tally{3},
			Err: errors.New("a\nb"), Key: []byte("k"), Do: func() {},
		},
		nil,
	}
	assert.Equal(t, `2 rows
took  At                    Before.Lost  Err   Key  Next  Do
1s    2001-09-09 01:46:40Z  3            a\nb  "k"  nil   func()
nil   nil                   nil          nil   nil  nil   nil`, tableText(rows))
}

func TestLongTableHasItsEndsAndAChecksum(t *testing.T) {
	rows := make([]Tally, 100_000)
	for i := range rows {
		rows[i].Lost = i
	}

	table := newTable(newDataset(rows), nil)
	assert.Len(t, table.Rows, 21)
	assert.Equal(t, "99999", table.Rows[20][0].Text)
	assert.Contains(t, table.Caption, "100,000 rows; the first and the last 10 are shown")

	rows[50_000].Lost++
	assert.NotEqual(t, table.Text(), tableText(rows))
	assert.Len(t, newTable(newDataset(rows[:100]), nil).Rows, 100)
}
