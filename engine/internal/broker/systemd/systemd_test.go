package systemd_test

import (
	"net"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/broker/systemd"
)

func TestNotify(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	require.NoError(t, systemd.Notify(systemd.Ready), "there is no service manager")

	address := filepath.Join(t.TempDir(), "notify")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"})
	require.NoError(t, err)
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", address)
	require.NoError(t, systemd.Notify(systemd.Ready))
	got := make([]byte, 100)
	n, err := manager.Read(got)
	require.NoError(t, err)
	assert.Equal(t, "READY=1", string(got[:n]))

	for _, wrong := range []string{"notify", filepath.Join(t.TempDir(), "nothing")} {
		t.Setenv("NOTIFY_SOCKET", wrong)
		assert.ErrorContains(t, systemd.Notify(systemd.Ready), wrong)
	}
}
