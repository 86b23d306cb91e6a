package server_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/client"
	"logbook/engine/wire"
)

func TestStartingBrokerListsNoOutdatedAccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		d := newDiskCluster(t, 3, "quorum")
		require.NoError(t, d.Stop(3))
		time.Sleep(10 * time.Second)

		missed := wire.SetPassword{Name: "bob", Password: "a password that broker 3 missed"}
		require.NoError(t, d.client(1).SetPassword(ctx, missed))
		d.Cut(3)
		require.NoError(t, d.Restart(3))

		alone, err := client.New(client.Options{Brokers: []string{d.Address(3)}, Dial: d.Server(3).Inside("")})
		require.NoError(t, err)
		defer alone.Close()

		const reason = "broker 3 is not registered with a controller yet"
		_, err = alone.Users(ctx)
		assert.ErrorContains(t, err, reason, "users")
		_, err = alone.Rules(ctx)
		assert.ErrorContains(t, err, reason, "ACLs")
		_, err = alone.Quotas(ctx)
		assert.ErrorContains(t, err, reason, "quotas")
		assert.ErrorContains(t, alone.DeleteUser(ctx, "bob"), reason, "the deletion of a user")

		d.Heal()
		users, err := alone.Users(ctx)
		require.NoError(t, err)
		require.Len(t, users, 1)
		assert.Equal(t, "bob", users[0].Name)
	})
}
