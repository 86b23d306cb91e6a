package main

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/service"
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

// A certificate's subject is a principal without being a user, so its rules apply at once.
func TestRuleForACertificateHasNoNote(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "--super-users", service.Anonymous)

	_, notes, code := run(t, "", "access", "deny", "CN=alice,O=Acme", "read", "topic:*", "-b", b.address)
	assert.Zero(t, code)
	assert.Empty(t, notes)
}
