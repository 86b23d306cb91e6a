// Package trial runs a reader's replication rules (lessons 09 to 11) on real brokers, injects failures, and draws what
// becomes of the records.
//
// The brokers are those of package stage. A rule reaches them through service.Design, by wrapping the engine's replica or
// amending its controller's decisions, so the engine itself has no code for it.
package trial

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"slices"

	"logbook/engine/lab"
	"logbook/engine/lab/stage"
	"logbook/tutorials/internal/graded"
	"logbook/tutorials/plug"
	"logbook/tutorials/storyboard"
)

// A Trial is a rule, together with the failures that its lesson is about.
type Trial struct {
	install  func(*cluster, *stage.Options) // nil for the engine's own rule
	grade    func() error                   // the exercise's grader, applied to the rule; nil for the engine's own
	failures []schedule
	rejoin   int  // see randomSchedule
	epochs   bool // whether the pictures show leader epochs
}

// A Verdict says how a schedule ended.
type Verdict string

// The verdicts, from best to worst.
const (
	Kept     Verdict = "KEPT"     // every committed record survived
	Rejected Verdict = "REJECTED" // the run did no damage, but the exercise's grader has a counterexample
	Stuck    Verdict = "STUCK"    // nothing was lost, but the partition did not recover although it could have
	Lost     Verdict = "LOST"     // a leader lacks a committed record
)

// A Result is the outcome of a trial. If the rule is not written yet, panics, hangs or returns a value that is out of
// range, there is no verdict, and Err says why.
type Result struct {
	Verdict Verdict
	Detail  string
	Err     error

	steps schedule // those that had an effect, up to the verdict
	story *storyboard.Story
}

// Show prints the verdict and draws the schedule.
func (r Result) Show() {
	verdict := fmt.Sprintf("%s: %s", r.Verdict, r.Detail)
	switch {
	case errors.Is(r.Err, plug.ErrNotStarted):
		plug.Printf("%v, then run this cell again\n", r.Err)
	case r.Err != nil:
		plug.Printf("STOPPED: %v\n", r.Err)
	case r.story == nil:
		plug.Printf("%s\n", verdict)
	default:
		// Standard output reaches the notebook through another pipe than the picture, and could arrive after it.
		lab.ShowHTML(`<pre style="margin: 0 0 0.5em; white-space: pre-wrap">`+html.EscapeString(verdict)+"</pre>", verdict)
		r.story.Show()
	}
}

// Replay runs the lesson's failure, and then a few variations of it. It returns the first one that loses a record, or
// else the first that gets stuck, or else the lesson's own.
func (t Trial) Replay() Result {
	return t.judge(func() Result {
		var results []Result
		for _, failure := range t.failures {
			r := t.run(failure, nil)
			if r.Verdict == Lost {
				return t.draw(r)
			}
			results = append(results, r)
		}
		return t.draw(slices.MaxFunc(results, compareVerdicts))
	})
}

// Rerun runs the schedule that an earlier result draws, with this trial's rule. It shows whether
// one rule survives the failure that broke another. If the earlier result draws no schedule, Err
// says so.
func (t Trial) Rerun(earlier Result) Result {
	return t.judge(func() Result {
		if earlier.story == nil {
			plug.Stop("Rerun: the result has no schedule; pass a result that Show draws as numbered steps")
		}
		return t.draw(earlier)
	})
}

// Search runs the random schedules with the seeds 1 to n. If some fail, it returns the shortest, with every step
// removed that the failure does not need.
func (t Trial) Search(n int) Result {
	return t.judge(func() Result {
		if n < 1 {
			plug.Stop("Search(%d): the number of schedules must be at least 1", n)
		}
		var worst Result
		count := map[Verdict]int{}
		for seed := 1; seed <= n; seed++ {
			r := t.run(randomSchedule(uint64(seed), t.rejoin), nil)
			count[r.Verdict]++
			if cmp.Or(compareVerdicts(r, worst), len(worst.steps)-len(r.steps)) > 0 {
				worst = r
			}
		}
		if worst.Verdict == Kept {
			return Result{Verdict: Kept, Detail: fmt.Sprintf("none of %d random schedules lost a committed record. That is evidence, not proof.", n)}
		}
		worst = t.draw(t.shrink(worst))
		worst.Detail = fmt.Sprintf("%d of %d random schedules end this way. In the shortest,\n%s", count[worst.Verdict], n, worst.Detail)
		return worst
	})
}

// shrink removes steps for as long as the verdict stays the same.
func (t Trial) shrink(r Result) Result {
	for before := 0; before != len(r.steps); {
		before = len(r.steps)
		for i := len(r.steps) - 1; i >= 0; i = min(i, len(r.steps)) - 1 {
			if shorter := t.run(slices.Delete(slices.Clone(r.steps), i, i+1), nil); shorter.Verdict == r.Verdict {
				r = shorter
			}
		}
	}
	return r
}

// draw runs a result's steps again, and adds their picture.
func (t Trial) draw(r Result) Result {
	var f film
	r = t.run(r.steps, &f)
	r.story = f.story()
	return r
}

func compareVerdicts(a, b Result) int {
	order := []Verdict{Kept, Rejected, Stuck, Lost}
	return slices.Index(order, a.Verdict) - slices.Index(order, b.Verdict)
}

// judge runs an experiment so that a broken rule cannot break the notebook, and confirms its result.
func (t Trial) judge(experiment func() Result) Result {
	var r Result
	if err := plug.Try(func() { r = t.confirm(experiment()) }); err != nil {
		return Result{Err: err}
	}
	return r
}

// confirm lets Kept stand only if the grader agrees, since three replicas give a rule few of its possible inputs.
func (t Trial) confirm(r Result) Result {
	if r.Verdict != Kept || t.grade == nil {
		return r
	}
	if err := graded.Check(t.grade); err != nil {
		return Result{Verdict: Rejected, Detail: fmt.Sprint("this run did no damage, but the grader still rejects the answer:\n", err)}
	}
	return r
}
