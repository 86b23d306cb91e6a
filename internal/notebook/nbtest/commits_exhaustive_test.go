//go:build exhaustive

package nbtest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

const commitInGo = `import (
	"logbook/engine/opener"
	"logbook/engine/stream"
)

func commit(address string, inTransaction bool) error {
	ctx := context.Background()
	log := lab.Must(opener.Open(address))
	defer log.Close()
	member := lab.Must(log.JoinGroup(ctx, "export", stream.MemberOptions{Topics: []string{"orders"}}))
	if !inTransaction {
		lab.Must(member.Fetch(ctx, 2))
		return member.Commit(ctx)
	}
	p := lab.Must(log.TransactionalProducer(ctx, "x", stream.TransactionOptions{Reads: member}))
	return p.Transact(ctx, func(*stream.Transaction) error {
		lab.Must(member.Fetch(ctx, 2))
		return nil
	})
}`

func freePort(t *testing.T) string {
	ln, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer ln.Close()
	return fmt.Sprint(ln.Addr().(*net.TCPAddr).Port)
}

func TestOnlyTheTestsOwnLogsTakeCommits(t *testing.T) {
	testcache.DependOnCommand()
	workspace := workspaceWithLab(t)
	enterNewModule(t)
	writeFile(t, "go.work", workspace)
	bin := t.TempDir()
	t.Setenv("PATH", bin+string(filepath.ListSeparator)+os.Getenv("PATH"))
	shell := func(script string) string {
		out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput()
		require.NoError(t, err, "%s\n%s", script, out)
		return string(out)
	}
	shell("go build -o " + bin + " " + commandPackage())

	port, kafkaPort := freePort(t), freePort(t)
	broker := exec.CommandContext(t.Context(), "logbook", "serve", "--data", t.TempDir(),
		"--broker-port", port, "--kafka-port", kafkaPort, "--port", "0", "--lifetime", "10m")
	require.NoError(t, broker.Start())
	t.Cleanup(func() { _ = broker.Wait() }) // the context kills it

	fill := func(address string) string {
		return strings.ReplaceAll("L topic create orders; seq 5 | L produce orders; "+
			"L group reset export orders --to 1", "L ", "logbook -b "+address+" ")
	}
	native, directory := "logbook://127.0.0.1:"+port, t.TempDir()
	shell(fill(native) + "; " + fill(directory) + "; " + fill("./data"))

	notebook := []object{unrun(labImport + commitInGo)}
	want := map[string]string{}
	add := func(verdict, source string, args ...any) {
		notebook = append(notebook, unrun(fmt.Sprintf(source, args...)))
		want[fmt.Sprint("TestCell", len(notebook))] = verdict
	}
	for _, outside := range []string{native, "kafka://127.0.0.1:" + kafkaPort, directory} {
		add("FAIL", "%%%%\n_ = commit(%q, false)", outside)
		add("FAIL", "%%%%\n_ = commit(%q, true)", outside)
		for _, command := range []string{
			"consume orders --group export -c 2", "group reset export orders --to 3",
			"group delete-offsets export orders", "group delete export",
		} {
			add("FAIL", "!logbook -b %s %s || true", outside, command)
		}
		add("PASS", "!logbook -b %s consume orders --from-group export", outside)
	}

	add("PASS", "%%%%\nlab.Must(0, commit(`data`, false))")
	add("PASS", "%%%%\nos.WriteFile(`own`, []byte(lab.StartBroker(`a`)), 0o600)")
	for _, own := range []string{"$LOGBOOK_LAB/b", filepath.Join(t.TempDir(), "new"), "$(cat own)"} {
		add("PASS", "!set -e; %s; logbook -b %s consume orders --group export -c 2", fill(own), own)
	}

	writeNotebook(t, "n.ipynb", notebook...)
	write(t, "n.ipynb")
	verdicts, out := goTest(".", "-timeout=2m", "./n-test")
	assert.Equal(t, want, verdicts, out)
	assert.Equal(t, 18, strings.Count(out, "failed: a commit was refused"), out)
	for _, outside := range []string{native, directory} {
		unread := shell("logbook -b " + outside + " consume orders --from-group export 2> /dev/null")
		assert.Equal(t, 4, strings.Count(unread, "\n"), unread)
	}
}
