package grading

// A Report has the marks of a class.
type Report struct {
	Exercises []string `json:"exercises"`
	Students  []Result `json:"students"`
}

// A Result has the marks of one student.
type Result struct {
	Student  string   `json:"student"`
	Notebook string   `json:"notebook"`
	Score    int      `json:"score"` // the number of exercises passed
	Marks    []Mark   `json:"marks"` // in the order of the exercises
	Notes    []string `json:"notes,omitempty"`
}

// A Mark is a student's outcome in one exercise.
type Mark struct {
	Exercise string `json:"exercise"`
	Status   Status `json:"status"`
	Reason   string `json:"reason,omitempty"`
}

// A Status says whether an exercise is solved.
type Status string

// The statuses of an exercise.
const (
	Passed        Status = "passed"
	Failing       Status = "failing"
	FailingHidden Status = "failing hidden" // the check that students see passes
	NotStarted    Status = "not started"
	Unclear       Status = "unclear"    // the whole notebook may get another verdict than the answer by itself
	NotGraded     Status = "not graded" // the notebook is missing or cannot be read
)
