package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/access"
)

// ACL commands accept Kafka's "User:" prefix, and print a warning if the user does not exist.
func TestACLUserNames(t *testing.T) {
	t.Parallel()
	const token = "a token of sixteen and more"
	a := startBroker(t, "--token", token, "--super-users", "User:root, admin")
	root := func(in string, args ...string) (string, string, int) {
		return run(t, in, append(args, "--broker", a.address, "--token", token)...)
	}
	_, errOut, code := root("wonderland", "user", "set", "User:alice")
	require.Zero(t, code, errOut)
	_, errOut, code = root("", "topic", "create", "t")
	require.Zero(t, code, errOut)
	_, errOut, code = root("", "access", "deny", "User:alcie", "READ", "Topic:t")
	assert.Zero(t, code)
	assert.Contains(t, errOut, "did you mean alice?")
	out, errOut, code := root("", "access", "deny", "User:alice", "read", "topic:t")
	assert.Zero(t, code)
	assert.Empty(t, errOut)
	assert.Equal(t, "alice may not read topic:t everywhere\n", out)
	_, errOut, code = root("", "access", "deny", "alice", "read", "topic:t", "--host", "localhost")
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, errOut, "not an IP address")
}

// Each spelling of an ACL rule is either normalized or rejected.
func TestACLArgumentVariants(t *testing.T) {
	run := startInProcess(t, access.Anonymous)
	for _, name := range []string{"alice", "bob", "a,b"} {
		_, _, err := run("secret-of-"+name, "user", "set", name)
		require.NoError(t, err)
	}
	_, _, err := run("", "topic", "create", "secret")
	require.NoError(t, err)
	for _, c := range [][5]string{
		{"User:alice", "topic:secret", "", "alice may not read topic:secret everywhere\n", ""},
		{"user:alice", "topic:secret", "", "alice may not read topic:secret everywhere\n", ""},
		{" USER: alice ", "Topic: secret", "", "alice may not read topic:secret everywhere\n", ""},
		{"'alice'", "topic:secret", "", "alice may not read topic:secret everywhere\n", ""},
		{"a,b", "topic:sec*", "", "a,b may not read topic:sec* everywhere\n", ""},
		{"alice", "topic:secret", "::ffff:10.0.0.1", "alice may not read topic:secret 10.0.0.1\n", ""},
		{"alice", "topic:secret", "2001:DB8:0:0::1", "alice may not read topic:secret 2001:db8::1\n", ""},
		{"alice", "topic:secret", " 10.1.2.3/8", "alice may not read topic:secret 10.0.0.0/8\n", ""},
		{"alice", "TOPIC:secret", "", "alice may not read topic:secret everywhere\n", ""},
		{"alice", "topic:Secret", "", "alice may not read topic:Secret everywhere\n", "did you mean secret?"},
		{"alicia", "topic:secret", "", "alicia may not read topic:secret everywhere\n", `user "alicia" does not exist`},
	} {
		typed := []string{"access", "deny", c[0], "read", c[1]}
		if c[2] != "" {
			typed = append(typed, "--host", c[2])
		}
		out, errOut, err := run("", typed...)
		require.NoError(t, err, "%v", typed)
		assert.Equal(t, c[3], out, "%v", typed)
		assert.Contains(t, errOut, c[4], "%v", typed)
	}
	for _, c := range [][3]string{
		{"alice,bob", "topic:secret", "once for each: alice, then bob"},
		{"User:alice;User:bob", "topic:secret", "once for each: alice, then bob"},
		{"alice bob", "topic:secret", "once for each"},
		{"alice", "topic:secret,other", "contains ','"},
		{"alice", "topic:secret/0", "contains '/'"},
		{"alice", "topic:*secret", "only at the end"},
		{"alice", "group:a*b", "only at the end"},
		{"a*", "topic:secret", "* alone means all users"},
	} {
		_, _, err := run("", "access", "deny", c[0], "read", c[1])
		assert.ErrorContains(t, err, c[2], "%v", c)
	}
	for _, c := range [][3]string{
		{"DescribeConfigs", "topic:secret", "alice may describe configs topic:secret everywhere\n"}, {
			"ALL", "Transactional-Id:x", "alice may all transactional_id:x everywhere\n",
		},
		{"IdempotentWrite", "TransactionalId:x", "alice may idempotent write transactional_id:x everywhere\n"}, {
			"alter", "cluster:kafka-cluster", "alice may alter cluster everywhere\n",
		},
	} {
		out, _, err := run("", "access", "allow", "alice", c[0], c[1])
		require.NoError(t, err, "%v", c)
		assert.Equal(t, c[2], out)
	}
	for _, name := range []string{"a\nb", "\x1b[31mred", strings.Repeat("x", 250)} {
		_, _, err := run("a password", "user", "set", name)
		assert.ErrorContains(t, err, "it must have 1 to 249 bytes and no control characters (bad_request)")
	}
	_, _, err = run("", "quota", "set", "--user", "alice,bob", "--produce", "1MB/s")
	assert.ErrorContains(t, err, "once for each")
	_, _, err = run("", "access", "allow", "alice", "read", "topic:secret", "--host", "")
	assert.ErrorContains(t, err, "--host is empty", "an empty host would match every host")
}

// A certificate's subject is a principal without being a user, so its rules apply at once.
func TestRuleForACertificateHasNoNote(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--super-users", access.Anonymous)

	_, notes, code := run(t, "", "access", "deny", "CN=alice,O=Acme", "read", "topic:*", "-b", b.address)
	assert.Zero(t, code)
	assert.Empty(t, notes)
}
