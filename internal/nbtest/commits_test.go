package nbtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCommitsOutside(t *testing.T) {
	const (
		consume = " consume orders --group export\n"
		join    = "c.JoinGroup(ctx, `g`, opt)\n"
		serve   = "logbook serve --broker-port 27100 > log 2>&1 &\n"
	)
	for _, c := range []struct {
		before, code string
		want         bool
	}{
		{"", "logbook" + consume, true},
		{"", "logbook -b $BROKER consume orders -g export", true},
		{"", "logbook -b /srv/log" + consume, true},
		{"", `exec.Command("logbook", "consume", "orders", "--group", "g")`, true},
		{"", "kcat -b kafka:9092 -G export orders", true},
		{"", "kgo.NewClient(kgo.SeedBrokers(os.Getenv(`B`)), kgo.ConsumerGroup(`g`))", true},
		{"", "c := client.Dial(opt)\n" + join, true},
		{"", "c := kafkaclient.Dial(opt)\nr := c.Consumer(ctx, opt)\nr.Commit(ctx)", true},
		{"logbook cluster status\n", "logbook" + consume, true},
		{serve, "logbook -b 127.0.0.1:27200" + consume, true},
		{serve, "logbook -b orders.example.org:27100" + consume, true},
		{"lab.StartBroker(`a`)\n", "c := client.Dial(at(`localhost:9400`))\n" + join, true},
		{"%env LOGBOOK_BROKERS ./data\n", "logbook -b kafka:9400" + consume, true},

		{"", "logbook -b kafka:9400 consume orders | sort -g", false},
		{"", "logbook -b ./data" + consume, false},
		{"", "logbook --broker=$LOGBOOK_LAB/a" + consume, false},
		{"%env LOGBOOK_BROKERS ./data\n", "logbook" + consume, false},
		{"", "c := engine.Open(`data`, opt)\n" + join, false},
		{"", "c := client.Dial(opt)\nc.Consumer(ctx, opt)", false},
		{"lab.StartBroker(`a`)\n", "c := client.Dial(at(lab.Broker(`a`)))\n" + join, false},
		{"", "kafkatest.Start(t, opt)\nkgo.ConsumerGroup(`g`)", false},
		{"", "oncall.GradePayroll(payroll, balances)\nkgo.ConsumerGroup(`g`)", false},
		{"", "trio.Run(`a`, `t`, experiment)\nc := client.Dial(opt)\n" + join, false},
		{serve, "logbook -b 127.0.0.1:27100" + consume, false},
		{"logbook cluster --brokers 3 &\n", "logbook -b localhost:9401" + consume, false},
	} {
		assert.Equal(t, c.want, commitsOutside(c.code, c.before+c.code), c.before+c.code)
	}
}

// The command is a shell function that only leaves a trace.
func TestACellThatWouldCommitOutsideDoesNotRun(t *testing.T) {
	enterNewModule(t)
	trace := t.TempDir() + "/ran"
	export := "consume() { touch " + trace + "; }\nconsume orders \\\n --group export\n"
	writeFile(t, "export.sh", export)

	writeNotebook(t, "n.ipynb",
		ran("%%sh\n"+export, ""),
		ran("!sh export.sh", ""),
		ran("func export() { exec.Command(`sh`, `-c`, `: consume a --group b`).Run() }", ""),
		ran("%%\nexport()", ""),
		ran("%%sh\n# test: skip\n"+export, ""),
		ran("!wc -l export.sh > /dev/null # not: consume orders --group export", ""),
	)
	write(t, "n.ipynb")
	verdicts, out := goTest("./n-test")
	assert.Equal(t, map[string]string{
		"TestCell1": "FAIL", "TestCell2": "FAIL", "TestCell4": "FAIL", "TestCell5": "SKIP",
		"TestCell6": "PASS",
	}, verdicts, out)
	assert.Contains(t, out, `"// test: skip" or "// test: in place"`)
	assert.NoFileExists(t, trace)

	writeNotebook(t, "n.ipynb", ran("%%sh\n# test: in place\n"+export, ""))
	assert.NotContains(t, strings.Join(write(t, "n.ipynb").Notes, "\n"), "would commit")
}
