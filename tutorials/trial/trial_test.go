package trial

import (
	"go/ast"
	"go/parser"
	"go/token"
	"math"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/lab"
	"logbook/internal/testcache"
	"logbook/tutorials/grade"
	"logbook/tutorials/plug"
)

// best returns an election rule that picks the candidate with the highest score, the first on a tie. A negative score disqualifies.
func best(score func(c grade.Candidate) int) func([]grade.Candidate) int {
	return func(candidates []grade.Candidate) (id int) {
		top := -1
		for _, c := range candidates {
			if c.Alive && score(c) > top {
				id, top = c.ID, score(c)
			}
		}
		return id
	}
}

func ifInSync(c grade.Candidate, yes, no int) int {
	if c.InSync {
		return yes
	}
	return no
}

// upTo counts the records up to and including an epoch.
func upTo(epochs []int, epoch int) int {
	n, _ := slices.BinarySearch(epochs, epoch+1)
	return n
}

func sum(ends []int) (total int) {
	for _, end := range ends {
		total += end
	}
	return total
}

// answers are right and plausible wrong answers to the three exercises.
var answers = []struct {
	name  string
	trial Trial
	want  Verdict
}{
	{"09 engine", HighWatermark(nil), Kept},
	{"09 minimum", HighWatermark(slices.Min[[]int]), Kept},
	{"09 leader", HighWatermark(func(ends []int) int { return ends[0] }), Lost},
	{"09 majority", HighWatermark(func(ends []int) int { slices.Sort(ends); return ends[(len(ends)-1)/2] }), Lost},
	{"09 average", HighWatermark(func(ends []int) int { return sum(ends) / len(ends) }), Lost},
	{"09 first follower", HighWatermark(func(ends []int) int { return ends[min(1, len(ends)-1)] }), Lost},
	{"09 last follower", HighWatermark(func(ends []int) int { return ends[len(ends)-1] }), Lost},
	{"09 minimum plus one", HighWatermark(func(ends []int) int { return min(slices.Min(ends)+1, ends[0]) }), Lost},
	{"09 zero as unset", HighWatermark(func(ends []int) (hw int) {
		for _, end := range ends {
			if hw == 0 || end < hw {
				hw = end
			}
		}
		return hw
	}), Lost},
	{"09 minimum minus one", HighWatermark(func(ends []int) int { return max(slices.Min(ends)-1, 0) }), Stuck},
	{"09 nothing", HighWatermark(func([]int) int { return 0 }), Stuck},
	{"09 first three", HighWatermark(func(ends []int) int { return slices.Min(ends[:min(3, len(ends))]) }), Rejected},
	{"09 at most 1000", HighWatermark(func(ends []int) int { return min(slices.Min(ends), 1000) }), Rejected},
	{"09 panics on four", HighWatermark(func(ends []int) int { return slices.Min(ends) + make([]int, 4)[len(ends)] }), Rejected},

	{"10 engine", Election(nil), Kept},
	{"10 first in sync", Election(best(func(c grade.Candidate) int { return ifInSync(c, 0, -1) })), Kept},
	{"10 last in sync", Election(best(func(c grade.Candidate) int { return ifInSync(c, c.ID, -1) })), Kept},
	{"10 longest in sync", Election(best(func(c grade.Candidate) int { return ifInSync(c, c.LogEndOffset, -1) })), Kept},
	{"10 longest", Election(best(func(c grade.Candidate) int { return c.LogEndOffset })), Lost},
	{"10 shortest", Election(best(func(c grade.Candidate) int { return 100 - c.LogEndOffset })), Lost},
	{"10 first alive", Election(best(func(grade.Candidate) int { return 0 })), Lost},
	{"10 last alive", Election(best(func(c grade.Candidate) int { return c.ID })), Lost},
	{"10 in sync, or else any", Election(best(func(c grade.Candidate) int { return ifInSync(c, 1, 0) })), Lost},
	{"10 in sync, or else as long", Election(func(candidates []grade.Candidate) int {
		shortest := math.MaxInt
		for _, c := range candidates {
			shortest = min(shortest, ifInSync(c, c.LogEndOffset, math.MaxInt))
		}
		return best(func(c grade.Candidate) int { return ifInSync(c, 100, c.LogEndOffset-shortest) })(candidates)
	}), Lost},
	{"10 nobody", Election(func([]grade.Candidate) int { return 0 }), Stuck},
	{"10 not the last in sync", Election(func(candidates []grade.Candidate) int {
		safe := slices.DeleteFunc(candidates, func(c grade.Candidate) bool { return !c.Alive || !c.InSync })
		if len(safe) < 2 {
			return 0
		}
		return safe[0].ID
	}), Stuck},
	{"10 skips empty logs", Election(best(func(c grade.Candidate) int { return ifInSync(c, c.LogEndOffset-1, -1) })), Stuck},
	{"10 position, not ID", Election(func(candidates []grade.Candidate) int {
		return slices.IndexFunc(candidates, func(c grade.Candidate) bool { return c.Alive && c.InSync }) + 1
	}), Rejected},

	{"11 engine", Truncation(nil), Kept},
	{"11 earlier end", Truncation(func(epochs []int, epoch, end int) int { return min(upTo(epochs, epoch), end) }), Kept},
	{"11 leader's end", Truncation(func(epochs []int, _, end int) int { return min(len(epochs), end) }), Lost},
	{"11 own end", Truncation(func(epochs []int, epoch, _ int) int { return upTo(epochs, epoch) }), Lost},
	{"11 later end", Truncation(func(epochs []int, epoch, end int) int { return min(len(epochs), max(upTo(epochs, epoch), end)) }), Lost},
	{"11 start of the epoch", Truncation(func(epochs []int, epoch, end int) int { return min(upTo(epochs, epoch-1), end) }), Lost},
	{"11 one too many", Truncation(func(epochs []int, epoch, end int) int { return max(min(upTo(epochs, epoch), end)-1, 0) }), Lost},
	{"11 one too few", Truncation(func(epochs []int, epoch, end int) int { return min(upTo(epochs, epoch), end) + 1 }), Lost},
	{"11 last record", Truncation(func(epochs []int, _, _ int) int { return len(epochs) - 1 }), Lost},
	{"11 nothing", Truncation(func(epochs []int, _, _ int) int { return len(epochs) }), Lost},
	{"11 everything", Truncation(func([]int, int, int) int { return 0 }), Lost},
	{"11 equal epoch, or nothing", Truncation(func(epochs []int, epoch, end int) int {
		if !slices.Contains(epochs, epoch) {
			return 0
		}
		return min(upTo(epochs, epoch), end)
	}), Lost},
	{"11 last epoch only", Truncation(func(epochs []int, epoch, end int) int {
		return min(upTo(epochs, max(epoch, slices.Max(epochs)-1)), end)
	}), Rejected},
	{"11 ignores its log end", Truncation(func(epochs []int, epoch, end int) int {
		if own := upTo(epochs, epoch); own < len(epochs) {
			return min(own, end)
		}
		return end
	}), Rejected},
}

func TestRerun(t *testing.T) {
	leadersEnd := Truncation(func(epochs []int, _, end int) int { return min(len(epochs), end) })
	earlierEnd := Truncation(func(epochs []int, epoch, end int) int { return min(upTo(epochs, epoch), end) })
	ownEnd := Truncation(func(epochs []int, epoch, _ int) int { return upTo(epochs, epoch) })
	failure := leadersEnd.Replay()
	require.Equal(t, Lost, failure.Verdict)

	for _, right := range []Trial{earlierEnd, Truncation(nil)} {
		r := right.Rerun(failure)
		assert.Equal(t, Kept, r.Verdict)
		assert.Equal(t, failure.steps, r.steps)
		assert.Contains(t, r.Detail, "a consumer reads [DTW-ATL BOS-DCA]")
	}

	assert.Equal(t, failure, leadersEnd.Rerun(failure))
	assert.Equal(t, Rejected, ownEnd.Rerun(failure).Verdict, "it survives this schedule, but is wrong")

	placeholder := Truncation(func([]int, int, int) int { panic(lab.YourTurn("write it")) })
	assert.ErrorIs(t, placeholder.Rerun(failure).Err, plug.ErrNotStarted)

	for _, undrawn := range []Result{{}, placeholder.Replay(), earlierEnd.Search(1), ownEnd.Rerun(failure)} {
		r := earlierEnd.Rerun(undrawn)
		assert.ErrorContains(t, r.Err, "the result has no schedule")
		assert.Empty(t, r.Verdict)
	}
}

// Lesson 11 says in which steps of the harder failure a record is committed, and lost.
func TestTheHarderFailureCommitsInStep6(t *testing.T) {
	leadersEnd := Truncation(func(epochs []int, _, end int) int { return min(len(epochs), end) })
	var f film
	leadersEnd.run(leadersEnd.Replay().steps, &f)
	require.Len(t, f, 9)

	broker3 := func(step int) row { return f[step-1].rows[2].(row) }
	assert.EqualValues(t, 1, broker3(5).HW)
	assert.EqualValues(t, 2, broker3(6).HW)
	assert.Len(t, broker3(7).ISR, 1)
	assert.Len(t, broker3(8).ISR, 2)
}

// Lessons 09 and 10 say that Replay shows a right rule on the schedule that broke their wrong one.
func TestReplayDrawsTheSameScheduleInLessons09And10(t *testing.T) {
	firstAlive := best(func(grade.Candidate) int { return 0 })
	for _, pair := range []struct{ wrong, right Trial }{
		{HighWatermark(func(ends []int) int { return ends[0] }), HighWatermark(nil)},
		{Election(firstAlive), Election(nil)},
	} {
		failure := pair.wrong.Replay().steps
		assert.Equal(t, failure, pair.right.Replay().steps[:len(failure)])
	}
}

func TestSearchAsksTheGrader(t *testing.T) {
	for _, a := range answers {
		if a.want == Rejected {
			assert.Equal(t, Rejected, a.trial.Search(1).Verdict, a.name)
		}
	}
}

func TestRejectionGivesTheCounterexample(t *testing.T) {
	firstThree := func(ends []int) int { return slices.Min(ends[:min(3, len(ends))]) }
	assert.Contains(t, HighWatermark(firstThree).Replay().Detail, grade.HighWatermark(firstThree).Error())
}

func TestBrokenAnswersAreReported(t *testing.T) {
	for want, trial := range map[string]Trial{
		"highWatermark([0 0 0]) returned 1, but a high watermark must be between 0 and": HighWatermark(func([]int) int { return 1 }),
		"highWatermark([0 0 0]) returned -1":                                            HighWatermark(func([]int) int { return -1 }),
		"highWatermark([1]): panic":                                                     HighWatermark(func(ends []int) int { return slices.Min(ends[1:]) }),
		"returned 7, which is not the ID of a candidate":                                Election(func([]grade.Candidate) int { return 7 }),
		"returned 1, but that broker is down":                                           Election(func([]grade.Candidate) int { return 1 }),
		"index out of range":                                                            Election(func(c []grade.Candidate) int { return c[3].ID }),
		"truncateTo([0 0], 0, 1) returned 3, but the new log end offset must be":        Truncation(func([]int, int, int) int { return 3 }),
		"truncateTo([0 0], 0, 1) returned -1":                                           Truncation(func([]int, int, int) int { return -1 }),
	} {
		assert.ErrorContains(t, trial.Replay().Err, want)
	}
	assert.ErrorContains(t, HighWatermark(nil).Search(0).Err, "at least 1")
}

func TestPlaceholdersAreNotStarted(t *testing.T) {
	for _, trial := range []Trial{
		HighWatermark(func([]int) int { panic(lab.YourTurn("write it")) }),
		Election(func([]grade.Candidate) int { panic(lab.YourTurn("write it")) }),
		Truncation(func([]int, int, int) int { panic(lab.YourTurn("write it")) }),
	} {
		assert.ErrorIs(t, trial.Replay().Err, plug.ErrNotStarted)
		assert.ErrorIs(t, trial.Search(40).Err, plug.ErrNotStarted)
	}
}

// A rule enters a broker through service.Config.Design. In the logbook command, only the simulator sets that field.
func TestServeCannotReachTheHooks(t *testing.T) {
	testcache.DependOnCommand()
	out, err := exec.Command("go", "list", "-deps", "-f", `{{if and .Module .Module.Main}}{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}`,
		"../../engine/cmd/logbook").Output()
	require.NoError(t, err)
	users := map[string]bool{}
	for file := range strings.Lines(string(out)) {
		name, err := filepath.Rel(filepath.Dir(lab.Source("go.mod")), strings.TrimSpace(file))
		require.NoError(t, err)
		assert.NotRegexp(t, `^(tutorials|engine/lab)/`, filepath.ToSlash(name), "the logbook command links teaching code")
		source, err := parser.ParseFile(token.NewFileSet(), lab.Source(name), nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(source) {
			if id, ok := node.(*ast.Ident); ok && id.Name == "Design" {
				users[filepath.ToSlash(filepath.Dir(name))] = true
			}
		}
	}
	assert.Equal(t, map[string]bool{"engine/service": true, "engine/sim": true}, users)
}
