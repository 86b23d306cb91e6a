package nbtest

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestVerdicts(t *testing.T) {
	enterNewModule(t)
	writeFile(t, "app.go", "package app\n\nfunc TestMain() {}\n")
	display := object{"output_type": "display_data", "data": object{"application/json": object{"a": 1}}}
	interrupted := object{"output_type": "stream", "name": "stderr", "text": "^C\nsignal: interrupt\n"}
	writeNotebook(t, "n.ipynb",
		markdown("# Files"),
		ran("!echo one > note\n%env WORD=two", "Set: WORD=\"two\"\n"),
		ran("func note() string { b, _ := os.ReadFile(\"note\"); return string(b) }\n%%\nfmt.Print(note(), os.Getenv(\"WORD\"))", "one\ntwo", display),
		ran("%test\nfunc TestGood(t *testing.T) {}\nfunc TestBad(t *testing.T) { t.Error(note()) }\nfunc TestLater(t *testing.T) { t.Skip() }", ""),
		markdown("## Other [cases](https://example.org/cases)"),
		ran("%%\nfmt.Println(os.Getpid())", "0\n"),
		ran("// test: output varies\n%%\nfmt.Println(os.Getpid())", "0\n"),
		unrun("func main() { panic(\"broken\") }"),
		ran("%%\nfmt.Fprintln(os.Stderr, \"new\")", ""),
		ran("%%\n_ = 1", "", object{"output_type": "error"}),
		ran("func ask() (s string) { fmt.Scan(&s); return s }\n%%\nask()", ""),
		ran("%%\nfmt.Println(\"ask is remembered, and not used\\n\")", "ask is remembered, and not used\n"),
		ran("!go test ./...", "ok"),
		ran("!sleep 3600", "", interrupted),
		unrun("%%\nos.Exit(1) // test: skip"),
		unrun("!no-such-program"),
		ran("!*go mod tidy\n%%\nprint()", ""),
		ran("%test\nfunc TestExits(t *testing.T) { os.Exit(0) }", ""),
		ran("%capture rich.txt\n%%\nprint()", "", display),
		ran("!cat rich.txt", "{}"),
		ran("!echo $0\n!*echo $0", "/bin/bash\n/bin/bash\n"),
	)
	assert.Contains(t, write(t, "n.ipynb").Notes, "cell 9 is skipped: it reads the keyboard")
	verdicts, out := goTest("./...")
	require.Equal(t, map[string]string{
		"TestCell1_Files": "PASS", "TestCell2_Files": "PASS", "TestGood": "PASS", "TestBad": "FAIL", "TestLater": "SKIP",
		"TestCell4_OtherCases": "FAIL", "TestCell5_OtherCases": "PASS", "TestCell6_OtherCases": "FAIL", "TestCell7_OtherCases": "FAIL",
		"TestCell8_OtherCases": "FAIL", "TestCell9_OtherCases": "SKIP", "TestCell10_OtherCases": "PASS", "TestCell11_OtherCases": "SKIP",
		"TestCell12_OtherCases": "SKIP", "TestCell13_OtherCases": "SKIP", "TestCell14_OtherCases": "SKIP", "TestCell15_OtherCases": "PASS",
		"TestExits": "SKIP", "TestCell17_OtherCases": "PASS", "TestCell18_OtherCases": "SKIP", "TestCell19_OtherCases": "PASS",
	}, verdicts, out)
	for _, want := range []string{
		"n.ipynb#cell3:3: one", "n.ipynb, cell 4: line 1 of the output differs", "add this line to the cell: // test: output varies",
		"n.ipynb, cell 6 failed: exit status 2", "cell 7: line 1 of the standard error differs", "cell 15 ran without: !*go mod tidy",
	} {
		assert.Contains(t, out, want)
	}

	// A test that runs alone sees what the cells above it did, and its result is never cached.
	for range 2 {
		require.NoError(t, os.Remove("note"))
		verdicts, out = goTest("-run", "TestCell2_", "./n-test")
		assert.Equal(t, map[string]string{"TestCell2_Files": "PASS"}, verdicts, out)
		assert.NotContains(t, out, "(cached)")
	}
}
