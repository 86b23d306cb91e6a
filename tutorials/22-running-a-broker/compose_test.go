package lesson

import (
	"context"
	"log/slog"
	"net"
	"os"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"logbook/engine/client"
	"logbook/engine/lab"
	"logbook/engine/server"
	"logbook/engine/wire"
)

// The settings in compose.yaml form a cluster whose brokers find one another by service name. A map stands in for Docker's DNS.
func TestComposeSettings(t *testing.T) {
	var file struct {
		Services map[string]struct{ Environment map[string]string }
	}
	require.NoError(t, yaml.Unmarshal(lab.Must(os.ReadFile(lab.Source("engine/deploy/compose.yaml"))), &file))
	services := []string{"broker-1", "broker-2", "broker-3"}
	dns := map[string]net.Listener{}
	for _, name := range services {
		dns[name+":9400"] = lab.Must(net.Listen("tcp", "127.0.0.1:0"))
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, dns[address].Addr().String())
	}
	for _, name := range services {
		env := file.Services[name].Environment
		env["LOGBOOK_DATA"] = t.TempDir()
		settings := lab.Must(server.LoadSettings(func(name string) (string, bool) { value, ok := env[name]; return value, ok }))
		config := lab.Must(settings.Config(slog.New(slog.DiscardHandler)))
		config.Dial, config.Advertise = dial, name+":9400"
		s := lab.Must(server.Open(config))
		var serving sync.WaitGroup
		serving.Go(func() { s.Serve(t.Context(), dns[name+":9400"]) })
		t.Cleanup(func() { serving.Wait(); s.Close() })
	}
	c := lab.Must(client.New(client.Options{Brokers: []string{"broker-1:9400"}, Dial: dial}))
	defer c.Close()
	_, err := c.CreateTopic(t.Context(), wire.CreateTopic{Name: "flights", Partitions: 1, Replication: 3})
	require.NoError(t, err)
	_, err = c.Produce(t.Context(), "flights", 0, "all", wire.Record{Value: []byte("DTW")})
	require.NoError(t, err)
}
