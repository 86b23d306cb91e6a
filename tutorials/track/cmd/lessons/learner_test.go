package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/tutorials/internal/course"
	"logbook/tutorials/track"
)

// A desk is a learner with three exercises. Grading takes a second, except that the answer "loop"
// never ends. Only "right" passes, and a verdict quotes its answer.
type desk struct {
	keys  chan rune
	saves chan string

	mu      sync.Mutex
	answers map[string]string
	graders int
	screen  string
}

func newDesk(t *testing.T, answers map[string]string) *desk {
	d := &desk{keys: make(chan rune), saves: make(chan string), answers: answers}
	l := &learner{grade: d.grade}
	for _, number := range []string{"01", "02", "03"} {
		l.exercises = append(l.exercises, &exercise{
			Number: number, Title: "Lesson", isStale: answers[number] != "",
			task: course.Task{Hints: []string{"Add.", "Divide."}, Solution: "the answer"},
		})
	}
	l.next()

	go l.run(t.Context(), d.keys, d.saves, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.screen = l.screen(80)
	})
	return d
}

func (d *desk) grade(ctx context.Context, l track.Lesson, inEngine bool) (track.Verdict, error) {
	d.mu.Lock()
	answer := d.answers[l.Number]
	d.graders++
	d.mu.Unlock()
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.graders--
	}()

	graded := time.After(time.Second)
	if answer == "loop" {
		graded = nil
	}
	select {
	case <-ctx.Done():
		return track.Verdict{}, ctx.Err()
	case <-graded:
	}

	v := track.Verdict{State: track.Failing, Output: fmt.Sprintf("graded %q, engine %t", answer, inEngine)}
	if answer == "right" {
		v.State = track.Passed
	}
	return v, nil
}

func (d *desk) save(number, answer string) {
	d.mu.Lock()
	d.answers[number] = answer
	d.mu.Unlock()
	d.saves <- number
	synctest.Wait()
}

// press returns the screen once it has settled after some keys.
func (d *desk) press(keys string) string {
	for _, key := range keys {
		d.keys <- key
	}
	synctest.Sleep(time.Minute)

	d.mu.Lock()
	defer d.mu.Unlock()
	return d.screen
}

func TestLearnerGoesOnFromTheFirstUnsolvedExercise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, map[string]string{"01": "right", "02": "wrong", "03": "right"})
		assert.Regexp(t, `(?s)^Exercise 02.*"wrong", engine false$`, d.press(""))
		assert.NotContains(t, d.press(""), "PASSED", "an earlier day's pass is not news")
		assert.Regexp(t, `(?s)2 of 3.*> 02 Lesson +failing`, d.press("l"))

		assert.Regexp(t, `(?s)^Exercise 03.*"right", engine true$`, d.press("3\re"))
		d.save("01", "broken")
		assert.Regexp(t, `(?s)^Exercise 01.*"broken"`, d.press(""))
		d.save("01", "right")
		assert.Regexp(t, `(?s)^Exercise 02.*Exercise 01 PASSED`, d.press(""))
		assert.Regexp(t, `(?s)^Exercise 01.*engine true$`, d.press("be"))

		d.save("02", "right")
		assert.Contains(t, d.press(""), "solved every exercise")
	})
}

func TestLearnerGivesAwayOnlyWhatIsAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t, map[string]string{"01": "loop"})
		assert.NotContains(t, d.press(""), "Add.")
		assert.NotContains(t, d.press("h"), "Divide.")
		assert.Regexp(t, "(?s)Add.*Divide.*no more hints", d.press("hh"))

		for _, keys := range []string{"s", "n", "s\r", "y"} {
			assert.NotContains(t, d.press(keys), "the answer", keys)
		}
		assert.Contains(t, d.press("sy"), "the answer")
		assert.Contains(t, d.press("l77\x7f\r"), "There is no exercise 7.")
	})
}

func TestLearnerShowsTheVerdictOfTheLastSave(t *testing.T) {
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			d := newDesk(t, map[string]string{})

			number := ""
			for i := range 10 {
				number = fmt.Sprint("0", 1+random.IntN(3))
				d.save(number, []string{"loop", "right", fmt.Sprint("wrong ", i)}[random.IntN(3)])
				require.Equal(t, 1, d.graders, "seed %d: an outdated grader is running", seed)
				time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
			}

			d.save(number, "last")
			require.Regexp(t, `(?s)^Exercise `+number+`.*"last"`, d.press(""), "seed %d", seed)
		})
	}
}
