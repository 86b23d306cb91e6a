package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/envfile"
)

func TestFindProfile(t *testing.T) {
	t.Setenv("LOGBOOK_PROFILE", "usual")
	for typed, want := range map[string]string{
		"topic list": "usual", "topic list --profile a": "a", "--profile=a topic list --profile b": "b", "topic list --profile=": "",
		"consume -- --profile a": "usual", "topic list --profile": "usual",
	} {
		got, flag := findProfile(strings.Fields(typed))
		assert.Equal(t, want, got, typed)
		assert.Equal(t, want != "usual", flag, typed)
	}
}

// Non-empty environment variables override the profile.
func TestEnvironmentOverridesProfile(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", home)
	dir, err := os.UserConfigDir()
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "logbook"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "logbook", "p.env"), []byte("LOGBOOK_BROKERS=profile:1\nLOGBOOK_TOKEN=secret of the profile\n"), 0o600))
	for _, c := range []struct {
		name                string
		typed               bool
		brokers, token      string // values in the environment
		want, note, without string
	}{
		{"p", true, "", "", "profile:1", "", "note"},
		{"p.env", true, "", "", "profile:1", "", "note"},
		{"p", true, "other:1", "another secret", "other:1", "LOGBOOK_BROKERS=other:1 in the environment overrides profile:1", "secret"},
		{"p", true, "profile:1", "", "profile:1", "", "note"},
		{"p", false, "other:1", "", "other:1", "", "note"},
		{"", false, "", "", "", "", "note"},
	} {
		t.Setenv("LOGBOOK_BROKERS", c.brokers)
		t.Setenv("LOGBOOK_TOKEN", c.token)
		var notes strings.Builder
		_, err := loadProfile(c.name, c.typed, &notes)
		require.NoError(t, err)
		assert.Equal(t, c.want, os.Getenv("LOGBOOK_BROKERS"), "%+v", c)
		assert.Contains(t, notes.String(), c.note, "%+v", c)
		assert.NotContains(t, notes.String(), c.without, "%+v", c)
	}
	_, emptyErr := loadProfile(" ", true, nil)
	assert.ErrorContains(t, emptyErr, "--profile is empty")
}

// Help works even if the profile cannot be read.
func TestHelpWithAWrongProfile(t *testing.T) {
	t.Parallel()
	for typed, want := range map[string]int{"--help": 0, "version": 0, "help consume": 0, "consume --help": 0, "topic list": exitUsage, "serve": exitUsage} {
		output, code := runWithEnv(t, []string{"LOGBOOK_PROFILE=./none"}, strings.Fields(typed)...)
		assert.Equal(t, want, code, "%s: %s", typed, output)
		assert.Equal(t, want != 0, strings.Contains(output, "cannot be read"), "%s: %s", typed, output)
	}
}

func TestBrokerReportsItsProfile(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"# nothing\n":                `WARN.*no settings.*broker.env settings=0`,
		"LOGBOOK_ACKS=all\n":         `loaded profile.*broker.env settings=1`,
		"bootstrap.servers=a:9092\n": `line 1: .*LOGBOOK_BROKERS=kafka://`,
	} {
		path := filepath.Join(t.TempDir(), "broker.env")
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		// Passing a regular file as --data makes the broker exit right after it has logged its settings file.
		_, stderr, _ := run(t, "", "serve", "--profile", path, "--data", path, "--port", "0", "--broker-port", "0", "--kafka-port", "0")
		assert.Regexp(t, want, stderr)
	}
}

func TestProfileSizeLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "large.env")
	require.NoError(t, os.WriteFile(path, []byte(strings.Repeat("#", maxProfileBytes)), 0o600))
	_, err := loadProfile(path, true, nil)
	require.NoError(t, err)

	require.NoError(t, os.Truncate(path, maxProfileBytes+1))
	for _, name := range []string{path, "/dev/zero"} {
		_, err := loadProfile(name, true, nil)
		assert.ErrorContains(t, err, name+" is larger than 4 MiB")
	}
}

func TestProfiles(t *testing.T) {
	const secret = "a token of sixteen and more"
	a := startBroker(t, "--token", secret)
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", home)
	dir, err := os.UserConfigDir()
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "logbook"), 0o700))
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "logbook", name+".env"), []byte(text), 0o600))
	}
	write("here", "# the one on this machine\nLOGBOOK_BROKERS="+a.address+"\nLOGBOOK_TOKEN=\""+secret+"\"\n")
	write("wrong", "LOGBOOK_TOKEN="+secret+"\nPATH=/tmp\n")
	write("broken", "LOGBOOK_TOKEN\x00"+secret)
	try := func(args ...string) (string, int) {
		cmd := exec.Command(logbookBinary, args...)
		out, _ := cmd.CombinedOutput()
		return string(out), cmd.ProcessState.ExitCode()
	}
	out, code := try("topic", "list", "--profile", "here")
	assert.Zero(t, code, out)
	out, code = try("topic", "list", "--profile="+filepath.Join(dir, "logbook", "here.env"))
	assert.Zero(t, code, out)
	out, code = try("topic", "list", "--profile", filepath.Join(dir, "logbook", "here.env"), "--token", "another of sixteen characters")
	assert.Equal(t, exitFailed, code, "a flag overrides the profile: %s", out)
	for _, name := range []string{"wrong", "broken", "none"} {
		out, code = try("topic", "list", "--profile", filepath.Join(dir, "logbook", name+".env"))
		assert.Equal(t, exitUsage, code, "%s: %s", name, out)
		assert.NotContains(t, out, secret, name)
	}
}

func TestProfileEncodings(t *testing.T) {
	for name, c := range map[string]struct{ text, want, problem string }{
		"byte-order mark":       {"\ufeffT=a", "a", ""},
		"UTF-16":                {utf16Text("T=aé\r\n", true), "aé", ""},
		"UTF-16 without a mark": {utf16Text("T=a\r\n", false), "", "line 1: expected NAME=value"},
		"Latin 1":               {"H=b\nT=a\xe9", "", "is not UTF-8"},
	} {
		got, err := parseProfile([]byte(c.text))
		if c.problem != "" {
			assert.ErrorContains(t, err, c.problem, name)
			continue
		}
		require.NoError(t, err, name)
		assert.Equal(t, []envfile.Assignment{{Name: "T", Value: c.want, Line: 1}}, got, name)
	}
}
