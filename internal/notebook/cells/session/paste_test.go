//go:build unix

package session

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAnswerPastedOverAnExerciseGetsItsGraderBack(t *testing.T) {
	t.Parallel()
	const restored = "import \"a/p\"\n\n" + two + "\n\nvar lab struct{ Grade func(int) }\n\n%%\nlab.Grade(f())"
	withoutGrader, _, _ := strings.Cut(exercise, "%%")

	for name, c := range map[string]struct {
		hasRun, isLesson bool
		text, want       string
	}{
		"after a run":           {true, false, two, restored},
		"in a lesson":           {false, true, two, restored},
		"an unknown cell":       {false, false, two, two},
		"another function":      {true, true, "func g() {}", "func g() {}"},
		"statements of its own": {true, true, two + "\n" + usesF, two + "\n" + usesF},
		"a deleted grader":      {true, true, withoutGrader, withoutGrader},
	} {
		k := newClient(t)
		if c.isLesson {
			k.ahead.lessons = func() []lesson {
				return []lesson{{cells: []Cell{{"a", "var other int"}}}, {cells: []Cell{{"a", exercise}}}}
			}
		}
		if c.hasRun {
			k.play(true, "a: "+exercise, "a")
		}
		assert.Equal(t, c.want, k.Begin(Cell{"a", c.text}, 2), name)
	}
}
