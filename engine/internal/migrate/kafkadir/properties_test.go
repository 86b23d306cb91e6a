package kafkadir_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/migrate/kafkadir"
)

func TestPropertiesAreReadAsJavaReadsThem(t *testing.T) {
	for _, x := range []struct {
		text string
		want map[string]string
	}{
		{"a=1\nb = 2\nc:3\nd : 4\ne 5\nf\t=\t6\ng", map[string]string{"a": "1", "b": "2", "c": "3", "d": "4", "e": "5", "f": "6", "g": ""}},
		{"\ufefflog.dirs=/data\r\n# a comment\r\n  ! another=1\r\n\r\nx=y  \r\n", map[string]string{"log.dirs": "/data", "x": "y"}},
		{"listeners=PLAINTEXT\\://127.0.0.1\\:9092", map[string]string{"listeners": "PLAINTEXT://127.0.0.1:9092"}},
		{"list=a,\\\n    b,\\\r\n\t# no comment\nnext=1\\", map[string]string{"list": "a,b,# no comment", "next": "1"}},
		{`path=C\:\\kafka\\` + "\nq=1", map[string]string{"path": `C:\kafka\`, "q": "1"}},
		{`a\ b\=c=\u0044\t\u00e4\ud83d\ude00\z`, map[string]string{"a b=c": "D\tä😀z"}},
		{"a=1=2:3\na==\nb=x\nb=y", map[string]string{"a": "=", "b": "y"}},
		{"old=1\rmac=2", map[string]string{"old": "1", "mac": "2"}},
	} {
		file := filepath.Join(t.TempDir(), "server.properties")
		require.NoError(t, os.WriteFile(file, []byte(x.text), 0o600))
		got, err := kafkadir.Properties(file)
		require.NoError(t, err, x.text)
		assert.Equal(t, x.want, got, x.text)
	}
	for text, reason := range map[string]string{"a=1\n\nb=\\u00g1": "line 3", "a=\\u12": "four hexadecimal", "a\x00=\x001\x00": "UTF-16"} {
		file := filepath.Join(t.TempDir(), "server.properties")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		_, err := kafkadir.Properties(file)
		assert.ErrorContains(t, err, reason)
	}
}
