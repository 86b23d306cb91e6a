package main

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestUserSetNotesAnOldPassword(t *testing.T) {
	t.Parallel()
	const token = "sixteen-characters-or-more"
	b := startBroker(t, "--token", token, "--super-users", "root")
	flags := " --timeout 1m -b " + b.address
	root := flags + " --token " + token
	set := func(password, args string) (notes string) {
		end := runCommand(t.Context(), strings.NewReader(password), io.Discard, "user set "+args)
		require.Zero(t, end.code, end.stderr)
		require.Regexp(t, `^password set for \w+\n$`, end.stdout)
		return end.stderr
	}

	assert.Empty(t, set("first", "bob"+root))
	assert.Empty(t, set("first", "alice --mechanism SCRAM-SHA-512"+root), "a new user")
	assert.Empty(t, set("second", "alice --mechanism scram-sha-512"+root), "her only mechanism")

	assert.Contains(t, set("third", "User:alice --mechanism scram-sha-256"+root), "SCRAM-SHA-512")
	assert.Contains(t, set("fourth", "alice --mechanism SCRAM-SHA-512"+root), "SCRAM-SHA-256")

	assert.Empty(t, set("fifth", "alice --mechanism SCRAM-SHA-512,SCRAM-SHA-256"+root))
	assert.Empty(t, set("sixth", "alice"+root))

	// A caller that may not list the users can still set a password.
	mustRunCommand(t, "", "access allow bob alter cluster"+root)
	mustRunCommand(t, "", "access deny bob describe cluster"+root)
	bob := flags + " --user bob --token first"
	assert.Contains(t, set("seventh", "alice --mechanism SCRAM-SHA-512"+bob), "cannot list")
}

func TestUserCommands(t *testing.T) {
	t.Parallel()
	const token = "a token of sixteen and more"
	a := startBroker(t, "--token", token)
	as := func(who ...string) func(in string, args ...string) (string, string, int) {
		return func(in string, args ...string) (string, string, int) {
			return run(t, in, append(append(args, "--broker", a.address), who...)...)
		}
	}
	root, alice := as("--token", token), as("--user", "alice", "--token", "wonderland")
	_, errOut, code := alice("", "topic", "list")
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, errOut, "invalid user name or password")
	out, errOut, code := root("wonderland\n", "user", "set", "alice")
	require.Zero(t, code, errOut)
	assert.Equal(t, "password set for alice\n", out)
	_, _, code = root("builder\n", "user", "set", "bob", "--mechanism", "scram-sha-256")
	require.Zero(t, code)
	out, _, code = alice("", "user", "list")
	require.Zero(t, code)
	assert.Regexp(t, `(?m)^alice +SCRAM-SHA-256, SCRAM-SHA-512$`, out)
	assert.Regexp(t, `(?m)^bob +SCRAM-SHA-256$`, out)
	_, _, code = alice("", "topic", "create", "t")
	assert.Zero(t, code)
	_, _, code = as("--user", "alice", "--token", "builder")("", "topic", "list")
	assert.Equal(t, exitFailed, code)
	_, _, code = alice("", "user", "delete", "bob")
	assert.Zero(t, code)
	_, errOut, code = alice("", "user", "delete", "bob")
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, errOut, `user "bob" does not exist`)
	_, _, code = root("", "user", "set", "carol")
	assert.Equal(t, exitUsage, code)
	_, errOut, code = root("x\n", "user", "set", "carol", "--mechanism", "md5")
	assert.Equal(t, exitFailed, code)
	assert.Contains(t, errOut, "SCRAM-SHA-512")
}
