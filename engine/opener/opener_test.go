package opener_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine"
	"logbook/engine/client"
	"logbook/engine/failure"
	"logbook/engine/kafkaclient"
	"logbook/engine/kafkatest"
	"logbook/engine/opener"
	"logbook/engine/record"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

func TestSameProgramOnEveryBackend(t *testing.T) {
	brokers, err := servertest.Start(t.TempDir(), 1, nil)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, brokers.Close()) })
	kafka := kafkatest.Start(t, kafkatest.Options{Brokers: 1})
	for kind, where := range map[opener.Kind]string{
		opener.Directory: filepath.Join(t.TempDir(), "data"),
		opener.Brokers:   "logbook://" + brokers.Addresses()[0],
		opener.Kafka:     "kafka://" + kafka.Bootstrap(),
	} {
		t.Run(string(kind), func(t *testing.T) {
			log, err := opener.Open(where)
			require.NoError(t, err)
			assert.Equal(t, kind, log.Kind())
			flights, err := log.CreateTopic(t.Context(), "flights", 2, nil)
			require.NoError(t, err)
			for i := range 10 {
				_, err := flights.AppendTo(t.Context(), i%2, record.Record{Value: fmt.Append(nil, i)})
				require.NoError(t, err)
			}
			member, err := log.JoinGroup(t.Context(), "dashboards", stream.MemberOptions{Topics: []string{"flights"}, Reset: stream.ResetToEarliest})
			require.NoError(t, err)
			seen := map[string]bool{}
			for len(seen) < 10 {
				records, err := member.Fetch(t.Context(), 100)
				require.NoError(t, err)
				for _, r := range records {
					seen[string(r.Value)] = true
				}
			}
			require.NoError(t, member.Commit(t.Context()))
			require.NoError(t, member.Close())
			offset, ok, err := log.Committed(t.Context(), "dashboards", "flights", 1)
			require.NoError(t, err)
			assert.Equal(t, []any{int64(5), true}, []any{offset, ok})

			_, err = log.CreateTopic(t.Context(), "hashed", 1, topic.SHA256)
			if kind != opener.Kafka {
				require.NoError(t, err)
			} else {
				var e *failure.Error
				require.ErrorAs(t, err, &e)
				assert.Equal(t, failure.BadRequest, e.Code)
			}
			require.NoError(t, log.Close())
		})
	}
}

func TestAddresses(t *testing.T) {
	secret := "very-secret-indeed"
	for where, want := range map[string]string{
		"mysql://host:1":                                "a directory, logbook://, kafka://",
		"kafka://host":                                  `"host" is not host:port`,
		"kafka://a,b:1":                                 `"a" is not host:port`,
		"kafka://a:1/topic":                             `unexpected "/topic"`,
		"kafka://a:1?tsl=true":                          `unknown setting "tsl"`,
		"logbook://a:1?sasl=plain":                      `unknown setting "sasl" for logbook://`,
		"kafka://a:1?tls=yes":                           "true or false",
		"kafka://a:1?cert=/no/such.pem&key=/no/key":     syscall.ENOENT.Error(),
		"kafka://u:" + secret + "@a:1?sasl=kerberos":    "sasl=kerberos",
		"kafka://u:" + secret + "@a:1?ca=/no/such/file": syscall.ENOENT.Error(),
		"kafka://u:" + secret + "@a b:1":                "not a valid URL",
		"kafka://u:1/" + secret + "@a:1":                "percent-encode",
		"kafka://u:" + secret + "?@a:1":                 "percent-encode",
		"kafka://a:1?tls=true;sasl=plain":               "not a valid URL",
		"kafka://a:x,b:1":                               "not a valid URL",
		"localhost":                                     "write logbook://localhost:9400", "10.0.0.7": "write logbook://10.0.0.7:9400",
		"::1": "kafka://[::1]:9092", "[::1]": "write logbook://[::1]:9400",
		"127.0.0.1:9400":                 "write logbook://127.0.0.1:9400",
		"a:9092,b:9092":                  "kafka://a:9092,b:9092",
		"":                               "the directory path is empty",
		" ":                              "the address is blank",
		"kafka:a:9092":                   "write kafka:// with two slashes",
		"Logbook:/:" + secret + "@a:1":   "write logbook:// with two slashes, and the rest as it is",
		"mysql://host":                   "unknown scheme mysql://",
		"file:///tmp/data":               "unknown scheme file://",
		"kafka://a:1?tls=true&tls=false": "tls is given 2 times",
	} {
		_, err := opener.Open(where)
		require.ErrorContains(t, err, want, where)
		assert.NotContains(t, err.Error(), secret, "errors must not reveal the password")
	}
	for _, where := range []string{"kafka://u:p@a:9092,b:9092?sasl=scram-sha-512", "logbook://:token@a:1", "kafka://a:1?tls=false", "Kafka://a:1 "} {
		log, err := opener.Open(where)
		require.NoError(t, err, where)
		require.NoError(t, log.Close())
	}
}

// Closing a nil or zero value returns an error instead of panicking.
func TestCloseAfterFailedOpen(t *testing.T) {
	var e *engine.Engine
	var l *opener.Log
	var c *client.Client
	var s *client.Stream
	var k *kafkaclient.Client
	var p *stream.Producer
	var r *stream.Consumer
	var m *stream.Member
	var tx *stream.TransactionalProducer
	for name, close := range map[string]func() error{
		"engine": e.Close, "engine, zero": new(engine.Engine).Close, "opener": l.Close, "client": c.Close,
		"client, zero": new(client.Client).Close, "stream of a client": s.Close, "kafkaclient": k.Close,
		"producer": p.Close, "consumer": r.Close, "member": m.Close, "transactional producer": tx.Close,
		"stream": new(stream.Client).Close, "stream without a transport": stream.New(nil).Close,
	} {
		assert.ErrorContains(t, close(), "closed", name)
	}
	_, err := new(engine.Engine).Topics(t.Context())
	assert.ErrorIs(t, err, stream.ErrClosed)
	_, err = stream.New(nil).JoinGroup(t.Context(), "g", stream.MemberOptions{Topics: []string{"t"}})
	assert.ErrorIs(t, err, stream.ErrClosed)
	_, err = new(stream.Client).DescribeGroup(t.Context(), "g")
	assert.ErrorIs(t, err, stream.ErrClosed)
	for _, broker := range []string{"", " ", "http://a:1", "a:1,b:1"} {
		_, err := kafkaclient.Dial(kafkaclient.Options{Brokers: []string{broker}})
		assert.ErrorContains(t, err, "is not host:port", "%q", broker)
	}
}

func TestForeignDirectories(t *testing.T) {
	for where, want := range map[string]string{
		"pystream://" + t.TempDir():               "no topic",
		"kafka-lite:///nowhere":                   syscall.ENOENT.Error(),
		"pystream://x?compression=none":           `unknown setting "compression"`,
		"pystream://" + t.TempDir() + "?offsets=": "no topic",
	} {
		_, err := opener.Open(where)
		require.ErrorContains(t, err, want, where)
	}
}

// Another system's data directory is not mistaken for an empty Logbook directory.
func TestOtherProgramsDirectories(t *testing.T) {
	for kind, files := range map[string][]string{"kafka": {"meta.properties"}, "pystream": {"cluster.meta", "broker-000001"}} {
		dir := t.TempDir()
		for _, file := range files {
			require.NoError(t, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
		}
		_, err := opener.Open(dir)
		require.ErrorContains(t, err, "logbook import "+kind)
	}
}
