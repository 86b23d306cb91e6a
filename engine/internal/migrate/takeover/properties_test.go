package takeover

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/migrate/kafkadir"
	"logbook/engine/server"
	"logbook/engine/topic"
)

func propertiesOf(t *testing.T, text string) Properties {
	file := filepath.Join(t.TempDir(), "server.properties")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	p, err := ReadProperties(file)
	require.NoError(t, err)
	return p
}

func notGiven(string) bool { return false }

// If server.properties requires TLS, SASL or ACLs, applying it fails until Logbook is configured to match. The error
// names each missing flag.
func TestSecuritySettingsAreRequired(t *testing.T) {
	tls := func(s *server.Settings) { s.TLSCert, s.TLSKey = "cert", "key" }
	login := func(s *server.Settings) { s.Authenticate = true }
	super := func(s *server.Settings) { s.SuperUsers = []string{"admin"} }
	certificates := func(s *server.Settings) { s.TLSClientCA = "ca" }
	const authorizer = "\nauthorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	for text, needs := range map[string]map[string]func(*server.Settings){
		"listeners=PLAINTEXT://h:1":      {},
		"":                               {},
		"listeners=SSL://h:1":            {"--tls-cert": tls},
		"listeners=ssl://h:1":            {"--tls-cert": tls},
		"listeners=SASL_PLAINTEXT://h:1": {"--authenticate": login},
		"listeners=SASL_SSL://h:1\nssl.client.auth=required": {"--tls-cert": tls, "--authenticate": login},
		"listeners=SASL_SSL://h:1\nlistener.name.sasl_ssl.ssl.client.auth=required": {
			"--tls-cert": tls, "--authenticate": login, "--tls-client-ca": certificates,
		},
		"listeners=SSL://h:1\nssl.client.auth=required":                                          {"--tls-cert": tls, "--tls-client-ca": certificates},
		"listeners=OUT://h:1\nlistener.security.protocol.map=CONTROLLER:PLAINTEXT, out:sasl_ssl": {"--tls-cert": tls, "--authenticate": login},
		"listeners=PLAINTEXT://h:1,SASL_SSL://h:2":                                               {"--tls-cert": tls, "--authenticate": login},
		"listeners=PLAINTEXT://h:1,SSL://h:2\ninter.broker.listener.name=SSL":                    {},
		"listeners=PLAINTEXT://h:1,SASL_SSL://h:2\ncontroller.listener.names=SASL_SSL":           {},
		"listeners=PLAINTEXT://h:1" + authorizer:                                                 {"--super-users": super},
		"listeners=SASL_SSL\\://h\\:1\nsuper.users=User:admin" + authorizer: {"--tls-cert": tls,
			"--authenticate": login, "--super-users": super},
		"listener.security.protocol.map=PLAINTEXT:SSL":                                                          {"--tls-cert": tls},
		"listeners PLAINTEXT://h:1\nauthorizer.class.name : kafka.security.authorizer.AclAuthorizer\nlog.dir a": {"--super-users": super},
	} {
		p, s := propertiesOf(t, text), server.DefaultSettings()
		for left := len(needs); left > 0; left-- {
			err := p.Apply(&s, notGiven, slog.New(slog.DiscardHandler))
			require.Error(t, err, text)
			for setting := range needs {
				assert.ErrorContains(t, err, setting, text)
			}
			assert.Equal(t, len(needs), strings.Count(err.Error(), ", so start Logbook with "), "%s: %v", text, err)
			for setting, give := range needs {
				give(&s)
				delete(needs, setting)
				break
			}
		}
		assert.NoError(t, p.Apply(&s, notGiven, slog.New(slog.DiscardHandler)), text)
	}
	s := server.DefaultSettings()
	tls(&s)
	s.TLSExternalOnly = true
	assert.ErrorContains(t, propertiesOf(t, "listeners=SSL://h:1").Apply(&s, notGiven, slog.New(slog.DiscardHandler)), "--tls-external-only")
}

// Logbook listens on the first client listener in server.properties, unless a flag overrides the address.
func TestListenerSelection(t *testing.T) {
	apply := func(text string, isFlagSet ...string) server.Settings {
		s := server.DefaultSettings()
		require.NoError(t, propertiesOf(t, text).Apply(&s, func(f string) bool { return slices.Contains(isFlagSet, f) }, slog.New(slog.DiscardHandler)), text)
		return s
	}
	const two = "listeners=CONTROLLER://:9093 , Plaintext://10.0.0.7:1234\ncontroller.listener.names=OTHER, controller\n" +
		"advertised.listeners=PLAINTEXT://kafka.example:1234\n"
	s := apply(two)
	assert.Equal(t, []any{"10.0.0.7", 1234, "kafka.example:1234"}, []any{s.Host, s.KafkaPort, s.KafkaAdvertise})
	s = apply(two, "host")
	assert.Equal(t, []any{"127.0.0.1", 1234, "kafka.example:1234"}, []any{s.Host, s.KafkaPort, s.KafkaAdvertise})
	s = apply(two, "kafka-port")
	assert.Equal(t, []any{"127.0.0.1", 9092, ""}, []any{s.Host, s.KafkaPort, s.KafkaAdvertise})
	s = apply("listeners=PLAINTEXT://::1:9095\nauto.create.topics.enable=False\nnum.partitions = 4")
	assert.Equal(t, []any{"::1", 9095, false, 4}, []any{s.Host, s.KafkaPort, s.AutoCreate, s.Partitions})
	for _, wrong := range []string{
		"listeners=9092", "listeners=PLAINTEXT://h:99999", "listeners=OUT://h:1", "num.partitions=many",
		"auto.create.topics.enable=yes", "listeners=C://h:1\ncontroller.listener.names=C",
		"listeners=PLAINTEXT://h:1\nadvertised.listeners=PLAINTEXT://0.0.0.0:1",
	} {
		s := server.DefaultSettings()
		assert.Error(t, propertiesOf(t, wrong).Apply(&s, notGiven, slog.New(slog.DiscardHandler)), wrong)
	}
}

func TestTopicDefaultsOfTheFile(t *testing.T) {
	for text, want := range map[string]topic.Settings{
		"num.network.threads=3\nmin.insync.replicas=2\nlog.preallocate=true":    {},
		"log.retention.hours=168\nmessage.max.bytes=5000000":                    {"retention.ms": "604800000", "max.message.bytes": "5000000"},
		"log.retention.hours=1\nlog.retention.minutes=2 \nlog.roll.hours=1":     {"retention.ms": "120000", "segment.ms": "3600000"},
		"log.retention.ms=-1\nlog.retention.hours=1":                            {"retention.ms": "-1"},
		"log.retention.hours=-1\nlog.retention.bytes=-2":                        {"retention.ms": "-1", "retention.bytes": "-1"},
		"log.cleanup.policy=compact, delete\nlog.cleaner.delete.retention.ms=5": {"cleanup.policy": "compact,delete", "delete.retention.ms": "5"},
		"log.retention.hours=week":                                              nil,
		"log.message.timestamp.type=Now":                                        nil,
	} {
		s := server.DefaultSettings()
		err := propertiesOf(t, text).Apply(&s, notGiven, slog.New(slog.DiscardHandler))
		assert.Equal(t, want == nil, err != nil, "%s: %v", text, err)
		assert.Equal(t, want, s.TopicDefaults, text)
	}
}

func TestIgnoredTopicDefaultsAreLogged(t *testing.T) {
	var out strings.Builder
	s := server.DefaultSettings()
	p := propertiesOf(t, "log.retention.hours=168\nlog.flush.interval.messages=10000\nmin.insync.replicas=1\n")
	require.NoError(t, p.Apply(&s, notGiven, slog.New(slog.NewTextHandler(&out, nil))))
	assert.Contains(t, out.String(), `"not taken"="log.flush.interval.messages=10000"`)
}

func TestNodeIDMismatch(t *testing.T) {
	d := &kafkadir.Directory{Path: "data", Node: 1}
	assert.ErrorContains(t, propertiesOf(t, "node.id=2").CheckNode(d), "node.id is 2, but data belongs to broker 1")
	for _, right := range []string{"", "node.id=1", "broker.id=1", "broker.id=-1"} {
		assert.NoError(t, propertiesOf(t, right).CheckNode(d), right)
	}
}
