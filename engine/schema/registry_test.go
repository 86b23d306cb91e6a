package schema

import (
	"compress/gzip"
	"encoding/base64"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"logbook/engine/failure"
	"logbook/engine/record"
)

func TestCredentialsAndTLS(t *testing.T) {
	s := readSerialized(t)
	fake := s.startRegistry(t, srfake.WithAuth("Basic "+base64.StdEncoding.EncodeToString([]byte("KEY:a/b+c@d"))))
	secure := httptest.NewTLSServer(fake.Handler())
	defer secure.Close()
	ca := filepath.Join(t.TempDir(), "ca@3.pem")
	require.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600))
	host := strings.TrimPrefix(fake.URL(), "http://")
	for _, address := range []string{
		"http://KEY:a/b+c@d@" + host, " KEY:a%2Fb%2Bc%40d@" + host + "/ ", "https://KEY:a/b+c@d@" + secure.Listener.Addr().String() + "?ca=" + ca,
	} {
		got, err := mustOpenRegistry(t, address).DecodeValue(t.Context(), s.record(t, "json"))
		require.NoError(t, err, address)
		assert.Equal(t, decoded["json"], string(got))
	}
}

func TestUnusableRegistry(t *testing.T) {
	s := readSerialized(t)
	serve := func(h http.HandlerFunc) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return server.URL
	}
	working := s.startRegistry(t).URL()
	for want, address := range map[string]string{
		"cannot reach the schema registry": serve(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }),
		"401 Unauthorized":                 serve(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "alice:hunter2?", http.StatusUnauthorized) }),
		"404 Not Found; check the address": serve(http.NotFound),
		"302 Found": serve(func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, working+r.URL.Path, http.StatusFound)
		}),
		"exceeds the limit of 16 MiB": serve(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			z, _ := gzip.NewWriterLevel(w, gzip.BestSpeed)
			z.Write(make([]byte, maxSchemaBytes+1))
			z.Close()
		}),
		"does not answer like a schema": serve(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") }),
		"has no schema":                 serve(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }),
	} {
		_, err := mustOpenRegistry(t, strings.Replace(address, "//", "//alice:hunter2@", 1)).DecodeValue(t.Context(), s.record(t, "avro v1"))
		var e *failure.Error
		require.ErrorAs(t, err, &e, want)
		assert.Equal(t, failure.Unavailable, e.Code)
		assert.ErrorContains(t, err, want)
		assert.ErrorContains(t, err, address)
		assert.NotRegexp(t, "alice|hunter2", fmt.Sprintf("%+v", err))
	}
	for _, address := range []string{"", "ftp://alice:hunter2@h", "http://alice:hunter2", "http://alice:hunter2@a,http://b", "https://h?password=hunter2"} {
		_, err := OpenRegistry(address)
		require.ErrorContains(t, err, "invalid schema registry address", address)
		assert.NotContains(t, err.Error(), "hunter2")
	}
}

func TestLookupsAreCachedAndLimited(t *testing.T) {
	s := readSerialized(t)
	fake := s.startRegistry(t)
	var requests atomic.Int64
	var down atomic.Bool
	fake.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		requests.Add(1)
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		return down.Load()
	})
	d, now := mustOpenRegistry(t, fake.URL()), time.Now()
	d.registry.now = func() time.Time { return now }
	for i := range uint64(2 * maxFailures) { // keys that are timestamps as 64-bit integers
		got, err := d.DecodeKey(t.Context(), record.Record{Key: binary.BigEndian.AppendUint64(nil, 1_700_000_000_000+i<<24)})
		require.NoError(t, err)
		require.Nil(t, got)
	}
	assert.Equal(t, int64(maxFailures), requests.Swap(0))

	down.Store(true)
	_, err := d.DecodeValue(t.Context(), s.record(t, "avro v2"))
	require.ErrorContains(t, err, "503")
	down.Store(false)
	for range 3 {
		_, err := d.DecodeValue(t.Context(), s.record(t, "avro v2"))
		require.NoError(t, err)
	}
	assert.Equal(t, int64(4), requests.Load(), "the failure, the schema and its two references")

	future := record.Record{Value: []byte("\x00\x00\x00\x00\x63\x02")}
	_, err = d.DecodeValue(t.Context(), future)
	require.ErrorIs(t, err, errUnknownSchema)
	fake.SeedSchema("restored", 1, 99, sr.Schema{Schema: `"int"`})
	now = now.Add(retryInterval)
	got, err := d.DecodeValue(t.Context(), future)
	require.NoError(t, err)
	assert.Equal(t, "1", string(got))
}
