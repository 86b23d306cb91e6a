package metadata

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestGrantCoversHost(t *testing.T) {
	for _, c := range []struct {
		rule, client string
		covers       bool
	}{
		{"*", "10.1.2.3", true},
		{"10.1.2.3", "10.1.2.3", true},
		{"10.1.2.3", "10.1.2.4", false},
		{"10.0.0.0/8", "10.255.255.255", true},
		{"10.0.0.0/8", "11.0.0.0", false},
		{"10.9.9.9/8", "10.1.2.3", true},
		{"10.0.0.0/8", "::ffff:10.1.2.3", true},
		{"::ffff:10.0.0.0/104", "10.1.2.3", true},
		{"0.0.0.0/0", "192.0.2.1", true},
		{"0.0.0.0/0", "::1", false},
		{"0.0.0.0/0", "", false},
		{"::/0", "192.0.2.1", false},
		{"0:0:0:0:0:0:0:1", "::1", true}, // as Java spells it
		{"2001:DB8::/32", "2001:db8::7", true},
		{"fe80::/10", "fe80::1%eth0", true},
		{"10.0.0.0/33", "10.0.0.0", false},
		{"localhost", "127.0.0.1", false},
	} {
		assert.Equal(t, c.covers, Grant{Host: c.rule}.coversHost(c.client), "%+v", c)
	}
}

func TestNewRuleMustBeAbleToDeny(t *testing.T) {
	rule := func(host string, deny bool) Rule {
		return Rule{Resource{Kind: TopicResource, Name: "t"}, Grant{"User:alice", host, Read, deny}}
	}

	for _, host := range []string{"*", "10.1.2.3", "10.0.0.0/8", "2001:db8::/32"} {
		assert.NoError(t, rule(host, true).CheckNew(), host)
	}
	for _, host := range []string{"localhost", "10.*", " 10.1.2.3", "10.0.0.0/33", "10/8", "10.0.0.0/255.0.0.0"} {
		assert.ErrorContains(t, rule(host, true).CheckNew(), "invalid host", host)
		assert.NoError(t, rule(host, true).Check(), "a stored rule stays valid")
	}

	assert.NoError(t, rule("localhost", false).CheckNew(), "as in Kafka; it allows nobody")
	assert.Error(t, rule("10.0.0.0/33", false).CheckNew())
}
