package server_test

import (
	"log/slog"
	"testing"

	"logbook/engine/server"
	"logbook/engine/server/servertest"
)

// Brokers with incompatible settings log which variable to fix.
func TestMismatchedPeersLogWarning(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*server.Config)
		want string
	}{
		"another token":      {func(c *server.Config) { c.PeerToken = "another token of brokers" }, "LOGBOOK_PEER_TOKEN"},
		"another controller": {func(c *server.Config) { c.Controller = "first-alive" }, "LOGBOOK_CONTROLLER"},
	} {
		runVirtual(t, name, func(t *testing.T) {
			log := &servertest.Log{}
			w := newVirtualNetwork(t, 3, func(cfg *server.Config) {
				cfg.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
				cfg.PeerToken, cfg.Controller = "the token of the brokers", "quorum"
				if cfg.ID == 3 {
					c.edit(cfg)
				}
			})
			w.eventually("a warning about "+c.want, func() bool { return log.Count(c.want) > 0 })
		})
	}
}
