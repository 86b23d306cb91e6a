package server_test

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
	"logbook/engine/replica"
	"logbook/engine/server"
)

func environment(vars map[string]string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		v, ok := vars[name]
		return v, ok
	}
}

func TestSettingsComeFromTheEnvironment(t *testing.T) {
	s, err := server.LoadSettings(environment(nil))
	require.NoError(t, err)
	assert.Equal(t, server.DefaultSettings(), s)
	assert.Equal(t, "127.0.0.1:8000", s.Address(), "loopback by default")

	s, err = server.LoadSettings(environment(map[string]string{
		"LOGBOOK_APP_NAME": "ledger", "LOGBOOK_HOST": "::1", "LOGBOOK_PORT": "0",
		"LOGBOOK_LOG_LEVEL": "DEBUG", "LOGBOOK_LOG_FORMAT": "json",
	}))
	require.NoError(t, err)
	want := server.DefaultSettings()
	want.AppName, want.Host, want.Port, want.LogLevel, want.LogFormat = "ledger", "::1", 0, slog.LevelDebug, "json"
	assert.Equal(t, want, s)
	assert.Equal(t, "[::1]:0", s.Address())
}

func TestEveryBadSettingIsReported(t *testing.T) {
	bad := map[string]string{
		"LOGBOOK_APP_NAME": "tab\there", "LOGBOOK_HOST": "not a host", "LOGBOOK_PORT": "70000",
		"LOGBOOK_LOG_LEVEL": "loud", "LOGBOOK_LOG_FORMAT": "xml",
		"LOGBOOK_BROKER_ID": "0", "LOGBOOK_BROKER_PORT": "-1", "LOGBOOK_ADVERTISE": "here", "LOGBOOK_PEERS": "1=a:1,1=b:2",
		"LOGBOOK_CONTROLLER": "raft", "LOGBOOK_ACKS": "some", "LOGBOOK_MIN_IN_SYNC": "0", "LOGBOOK_RETENTION_AGE": "a week",
		"LOGBOOK_RETENTION_BYTES": "-1", "LOGBOOK_HEALTH_EVERY": "1ms", "LOGBOOK_TOKEN": "short",
	}
	_, err := server.LoadSettings(environment(bad))
	require.Error(t, err)
	for name, value := range bad {
		assert.ErrorContains(t, err, name)
		_, err := server.LoadSettings(environment(map[string]string{name: value}))
		var se *server.SettingError
		require.True(t, errors.As(err, &se))
		assert.Equal(t, name, se.Variable)
		assert.Equal(t, value, se.Value)
		assert.NotEmpty(t, se.Want)
	}
	for _, port := range []string{"-1", "65536", "http", "1e3", " 80"} {
		_, err := server.LoadSettings(environment(map[string]string{"LOGBOOK_PORT": port}))
		assert.Error(t, err, port)
	}
}

// The defaults that --help prints are the values used when no environment variable is set.
func TestDisplayedDefaultsMatch(t *testing.T) {
	shown := map[string]string{}
	for _, v := range server.Variables() {
		shown[v.Name] = v.Default
	}
	s, err := server.LoadSettings(environment(shown))
	require.NoError(t, err)
	assert.Equal(t, server.DefaultSettings(), s)
}

// The first join must outlast the 100 ms after which kafka-python fetches a topic's metadata.
func TestFirstJoinWaitsForTheInitialRebalanceDelay(t *testing.T) {
	load := func(vars map[string]string) func(int, *server.Config) {
		s, err := server.LoadSettings(environment(vars))
		require.NoError(t, err)
		loaded, err := s.Config(nil)
		require.NoError(t, err)

		return func(_ int, c *server.Config) { c.InitialRebalanceDelay = loaded.InitialRebalanceDelay }
	}

	for name, c := range map[string]struct {
		configure func(int, *server.Config)
		want      time.Duration
	}{
		"default":   {load(nil), 200 * time.Millisecond},
		"set":       {load(map[string]string{"LOGBOOK_INITIAL_REBALANCE_DELAY": "50ms"}), 50 * time.Millisecond},
		"kafkatest": {nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := kafkatest.Start(t, kafkatest.Options{InMemory: true, Configure: c.configure})
				client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.Dialer(cluster.Dial))
				require.NoError(t, err)
				defer client.Close()

				join := kmsg.NewPtrJoinGroupRequest()
				join.Group = "g"
				join.SessionTimeoutMillis = 10_000
				join.RebalanceTimeoutMillis = 10_000
				join.ProtocolType = "consumer"
				join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
				joined, err := join.RequestWith(t.Context(), client)
				require.NoError(t, err)
				require.Equal(t, kerr.MemberIDRequired.Code, joined.ErrorCode)

				began := time.Now()
				join.MemberID = joined.MemberID
				joined, err = join.RequestWith(t.Context(), client)
				require.NoError(t, err)
				require.Zero(t, joined.ErrorCode)
				assert.Equal(t, c.want, time.Since(began))
			})
		})
	}
}

// Even an invalid token must not appear in an error.
func TestSecretsAreNotPrinted(t *testing.T) {
	for _, name := range []string{"LOGBOOK_TOKEN", "LOGBOOK_PEER_TOKEN"} {
		_, err := server.LoadSettings(environment(map[string]string{name: "hunter2"}))
		require.Error(t, err)
		assert.NotContains(t, err.Error(), "hunter2")
		assert.Contains(t, err.Error(), name)
	}
}

func TestSuperUserListFormats(t *testing.T) {
	for text, want := range map[string][]string{
		"admin":                  {"admin"},
		"admin, root":            {"admin", "root"},
		"User:admin,User:root":   {"admin", "root"},
		"User:admin;User:root":   {"admin", "root"},
		"a;b":                    {"a;b"},
		" User: admin ":          {"admin"},
		"user:admin, USER: root": {"admin", "root"}, "User:CN=ops,O=here;User:root": {"CN=ops,O=here", "root"}, "User:CN=ops,O=here": {"CN=ops,O=here"},
		"User:CN=ops,O=here,User:root": {"CN=ops,O=here", "root"}, "User:admin,root": {"admin", "root"},
	} {
		s, err := server.LoadSettings(environment(map[string]string{"LOGBOOK_SUPER_USERS": text}))
		require.NoError(t, err, text)
		assert.Equal(t, want, s.SuperUsers, text)
	}
	for _, bad := range []string{"admin,", "User:", ",", " "} {
		_, err := server.LoadSettings(environment(map[string]string{"LOGBOOK_SUPER_USERS": bad}))
		assert.ErrorContains(t, err, "LOGBOOK_SUPER_USERS", "%q", bad)
	}
}

// An advertised address that clients cannot connect to is rejected.
func TestAdvertisedAddresses(t *testing.T) {
	for _, name := range []string{"LOGBOOK_ADVERTISE", "LOGBOOK_KAFKA_ADVERTISE", "LOGBOOK_EXTERNAL_ADVERTISE", "LOGBOOK_KAFKA_EXTERNAL_ADVERTISE"} {
		for _, bad := range []string{
			"0.0.0.0:9092", "[::]:9092", " localhost:9092", "http://a:1", "a:0", ":9092",
			"*:9092", "0:9092", "000.0.0.0:9092", "300.1.1.1:9092", "<your-host>:9092", "$HOST:9092",
		} {
			_, err := server.LoadSettings(environment(map[string]string{name: bad}))
			assert.ErrorContains(t, err, name, "%q", bad)
		}
		for _, good := range []string{"localhost:9092", "[fe80::1%eth0]:9092", "10.0.0.7:1", "log_book-1.example.:9092", "bücher.example:9092", "418273645512:9092"} {
			_, err := server.LoadSettings(environment(map[string]string{name: good}))
			assert.NoError(t, err, "%s %s", name, good)
		}
	}
}

func TestLetterCaseOfSettings(t *testing.T) {
	s, err := server.LoadSettings(environment(map[string]string{
		"LOGBOOK_ACKS":          "ALL",
		"LOGBOOK_CONTROLLER":    "Quorum",
		"LOGBOOK_ROLES":         "Broker, Controller",
		"LOGBOOK_LOG_FORMAT":    "JSON",
		"LOGBOOK_KAFKA_PORT":    "OFF",
		"LOGBOOK_AUTO_CREATE":   "False",
		"LOGBOOK_RETENTION_AGE": "7d", "LOGBOOK_RETENTION_BYTES": "10GB",
	}))
	require.NoError(t, err)
	assert.Equal(t, []any{replica.AllInSync, "quorum", "json", -1, false, 7 * 24 * time.Hour, int64(1e10)}, []any{
		s.Acks, s.Controller, s.LogFormat, s.KafkaPort, s.AutoCreate, s.Retention.Age, s.Retention.Bytes,
	})
}

// Setting values may contain spaces, brackets and units. Invalid values are rejected.
func TestSettingValueFormats(t *testing.T) {
	for _, c := range []struct {
		name, value string
		read        func(server.Settings) any
		want        any
	}{
		{"LOGBOOK_HOST", "[::1]", func(s server.Settings) any { return s.Host }, "::1"},
		{"LOGBOOK_ACKS", "1", func(s server.Settings) any { return s.Acks }, replica.OnLeader},
		{"LOGBOOK_ACKS", "-1", func(s server.Settings) any { return s.Acks }, replica.Quorum},
		{"LOGBOOK_PARTITIONS", "1_000", func(s server.Settings) any { return s.Partitions }, 1000},
		{"LOGBOOK_MAX_CONNECTIONS", "10_000", func(s server.Settings) any { return s.MaxConnections }, 10000},
		{"LOGBOOK_CATCH_UP_RATE", "50 MB/s", func(s server.Settings) any { return s.CatchUpRate }, int64(50e6)},
		{"LOGBOOK_WEB_HOSTS", "Logs.example.org., 10.0.0.7", func(s server.Settings) any { return s.WebHosts }, []string{"Logs.example.org", "10.0.0.7"}},
	} {
		s, err := server.LoadSettings(environment(map[string]string{c.name: c.value}))
		require.NoError(t, err, c.value)
		assert.Equal(t, c.want, c.read(s), c.value)
	}
	for _, c := range [][3]string{
		{"LOGBOOK_HOST", "*", "host name"}, {"LOGBOOK_HOST", "[localhost]", "host name"}, {"LOGBOOK_HOST", "$HOST", "host name"},
		{"LOGBOOK_BROKER_ID", "2147483648", "from 1 to 2147483647"}, {"LOGBOOK_PARTITIONS", "10001", "from 1 to 10000"},
		{"LOGBOOK_PARTITIONS", "３", "from 1 to"}, {"LOGBOOK_PARTITIONS", "_", "from 1 to"},
		{"LOGBOOK_WEB_HOSTS", "*", "host names"}, {"LOGBOOK_WEB_HOSTS", "*.example.org", "host names"},
		{"LOGBOOK_WEB_HOSTS", "a;b", "host names"}, {"LOGBOOK_WEB_HOSTS", "a:8000", "host names"},
		{"LOGBOOK_PEERS", "1=localhost:1,2=LOCALHOST:1", "without duplicates"}, {"LOGBOOK_DATA", " ", "a path"},
	} {
		_, err := server.LoadSettings(environment(map[string]string{c[0]: c[1]}))
		assert.ErrorContains(t, err, c[2], "%s=%s", c[0], c[1])
	}
}
