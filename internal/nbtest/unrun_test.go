package nbtest

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestATestCellThatMatchesNothingFails(t *testing.T) {
	enterNewModule(t)
	writeNotebook(t, "n.ipynb",
		ran("%test\nfunc TestA(t *testing.T) { t.Run(`a`, func(*testing.T) {}) }", ""),
		ran("%test -test.run=TestTypo", ""),
		ran("%test -test.run=^$ -test.bench=B -test.benchtime=1x\nfunc BenchmarkB(*testing.B) {}", ""),
		ran("%test -test.run=^$ -test.bench=Typo", ""),
	)
	write(t, "n.ipynb")

	verdicts, out := goTest("-short", "./n-test")
	assert.Equal(t, map[string]string{
		"TestA": "PASS", "TestCell2": "FAIL", "TestCell3": "PASS", "TestCell4": "FAIL",
	}, verdicts, out)

	verdicts, out = goTest("-run", "TestA/other", "./n-test")
	assert.Equal(t, map[string]string{"TestA": "SKIP"}, verdicts, out)
}
