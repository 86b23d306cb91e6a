package nbtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCommitsOutside(t *testing.T) {
	const (
		consume = " -G export orders\n"
		serve   = "logbook serve --broker-port 27100 > log 2>&1 &\n"
	)
	for _, c := range []struct {
		before, code string
		want         bool
	}{
		{"", "kcat -b kafka:9092" + consume, true},
		{"", "kgo.NewClient(kgo.SeedBrokers(os.Getenv(`B`)), kgo.ConsumerGroup(`g`))", true},
		{"logbook cluster status\n", "kcat" + consume, true},
		{serve, "kcat -b 127.0.0.1:27200" + consume, true},
		{serve, "kcat -b orders.example.org:27100" + consume, true},
		{"lab.StartBroker(`a`)\n", "kcat -b localhost:9092" + consume, true},

		{"", "kcat -b kafka:9092 -C -t orders", false},
		{"", "kafkatest.Start(t, opt)\nkgo.ConsumerGroup(`g`)", false},
		{"", "oncall.GradePayroll(payroll, balances)\nkgo.ConsumerGroup(`g`)", false},
		{serve, "kcat -b 127.0.0.1:27100" + consume, false},
		{"logbook cluster --brokers 3 &\n", "kcat -b localhost:9093" + consume, false},
	} {
		assert.Equal(t, c.want, commitsOutside(c.code, c.before+c.code), c.before+c.code)
	}
}

// The command is a shell function that only leaves a trace.
func TestACellThatWouldCommitOutsideDoesNotRun(t *testing.T) {
	dir := newModule(t)
	trace := t.TempDir() + "/ran"
	export := "kcat() { touch " + trace + "; }\nkcat \\\n -G export orders\n"
	writeFile(t, dir+"/export.sh", export)

	writeNotebook(t, dir+"/n.ipynb",
		ran("%%sh\n"+export, ""),
		ran("!sh export.sh", ""),
		ran("func export() { exec.Command(`sh`, `-c`, `: kcat -G b a`).Run() }", ""),
		ran("%%\nexport()", ""),
		ran("%%sh\n# test: skip\n"+export, ""),
		ran("!wc -l export.sh > /dev/null # not: kcat -G export orders", ""),
	)
	write(t, dir+"/n.ipynb")
	verdicts, out := goTest(dir, "./n-test")
	assert.Equal(t, map[string]string{
		"TestCell1": "FAIL", "TestCell2": "FAIL", "TestCell4": "FAIL", "TestCell5": "SKIP",
		"TestCell6": "PASS",
	}, verdicts, out)
	assert.Contains(t, out, `"// test: skip" or "// test: in place"`)
	assert.NoFileExists(t, trace)

	writeNotebook(t, dir+"/n.ipynb", ran("%%sh\n# test: in place\n"+export, ""))
	assert.NotContains(t, strings.Join(write(t, dir+"/n.ipynb").Notes, "\n"), "would commit")
}
