package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/internal/notebook/grading"
)

var sampleGrades = grading.Report{
	Exercises: []string{"half", "save"},
	Students: []grading.Result{{
		Student: "=1+1;\tx",
		Score:   1,
		Notes:   []string{"edited checkSave"},
		Marks: []grading.Mark{
			{Exercise: "half", Status: grading.Passed},
			{Exercise: "save", Status: grading.FailingHidden, Reason: "@got \"a\"\nwant b"},
		},
	}},
}

func TestGradesAsCSV(t *testing.T) {
	const header = "\uFEFFstudent,half,save,score,out of,notes"
	const row = "\"'=1+1;\tx\",passed,failing hidden,1,2,edited checkSave"
	assert.Equal(t, header+"\n"+row+"\n", string(gradesAsCSV(sampleGrades, false)))
	assert.Equal(t, header+",reason for half,reason for save\n"+row+",,\"'@got \"\"a\"\"\nwant b\"\n",
		string(gradesAsCSV(sampleGrades, true)))
}

func TestPrintGrades(t *testing.T) {
	const table = "STUDENT\thalf\tsave\tSCORE\tNOTES\n" +
		"=1+1; x\tpassed\tfailing hidden\t1/2\tedited checkSave\n"
	for reasons, want := range map[bool]string{
		false: table,
		true:  table + "\n=1+1; x, save: failing hidden\n  @got \"a\"\n  want b\n",
	} {
		var out strings.Builder
		printGrades(&out, sampleGrades, reasons)
		assert.Equal(t, want, out.String())
	}
}

func TestNotebookGradeRefuses(t *testing.T) {
	const lecture = "../../../notebooks/experiment.ipynb"
	_, stderr, code := run(t, "", "notebook", "grade", lecture, lecture)
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, stderr, "has no exercise")

	for _, args := range [][]string{{lecture}, {"--csv", "--json", lecture, lecture}} {
		_, _, code = run(t, "", append([]string{"notebook", "grade"}, args...)...)
		assert.Equal(t, exitUsage, code, args)
	}
}
