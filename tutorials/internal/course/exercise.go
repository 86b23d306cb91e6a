package course

// The files of an exercise that is done with an editor. The reader edits the first.
const (
	ExerciseFile = "exercise.go"
	ExerciseTest = "exercise_test.go"
)

// ExerciseDir returns the reader's directory for a lesson's exercise, from the project root.
func ExerciseDir(lesson string) string { return "mine/exercises/" + lesson[:2] }

// ExerciseTemplate returns the file that weave generates, and that make start copies to a file in
// ExerciseDir. Its extension hides it from go test, for which an unsolved exercise fails.
func ExerciseTemplate(lesson, file string) string { return "tutorials/" + lesson + "/" + file + ".txt" }
