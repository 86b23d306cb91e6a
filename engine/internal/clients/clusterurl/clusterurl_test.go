package clusterurl_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/clients/clusterurl"
)

func TestKafkaLoginNeedsAPassword(t *testing.T) {
	for _, address := range []string{
		"kafka://alice@h:1", "kafka://alice:@h:1", "kafka://alice@h:1?sasl=scram-sha-512", "kafka://h:1?sasl=plain",
	} {
		_, err := clusterurl.Parse(address)
		assert.ErrorAs(t, err, new(*clusterurl.NoPasswordError), address)
	}

	for address, usesSASL := range map[string]bool{
		"kafka://h:1": false, "kafka://alice:p@h:1": true, "kafka://:token@h:1": true, "logbook://alice@h:1": false,
	} {
		a, err := clusterurl.Parse(address)
		require.NoError(t, err, address)
		assert.Equal(t, usesSASL, a.SASL != nil, address)
	}
}

func TestHostLists(t *testing.T) {
	for list, want := range map[string][]string{
		"a:1,b:2":                        {"a:1", "b:2"},
		"a:1, b:2":                       {"a:1", "b:2"},
		"[::1]:1,[::1]:2":                {"[::1]:1", "[::1]:2"},
		"u:p,%40@[::1]:1,b:2/?tls=false": {"[::1]:1", "b:2"},
		"a:1,[fe80::1%25lo]:2":           {"a:1", "[fe80::1%lo]:2"},
	} {
		for _, scheme := range []string{"kafka://", "logbook://"} {
			a, err := clusterurl.Parse(scheme + list)
			require.NoError(t, err, scheme+list)
			assert.Equal(t, want, a.Hosts, scheme+list)
		}
	}
}
