package tlsfiles

import (
	"bytes"
	"encoding/base64"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The commands that the errors print produce a file that loads, whatever the old file is called.
func TestConversionAdvice(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("openssl is not installed")
	}
	dir := t.TempDir()
	shell := func(script string, args ...string) {
		cmd := exec.Command("sh", append([]string{"-c", script}, args...)...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s\n%s", script, out)
	}
	shell("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=broker -keyout key -out cert")
	cert := filepath.Join(dir, "cert")

	for name, create := range map[string]string{
		"the broker's.p12": "openssl pkcs12 -export -in cert -inkey key",
		"user:42 $KEY":     "openssl pkey -aes128 -in key",
	} {
		old := filepath.Join(dir, name)
		shell(create+` -passout pass:secret -out "$0"`, old)

		_, err := KeyPair(cert, old)
		require.Error(t, err)
		advice := regexp.MustCompile("`(.+)`").FindStringSubmatch(err.Error())
		require.NotNil(t, advice, err)

		converted := filepath.Join(t.TempDir(), "new.pem")
		shell(strings.Replace(advice[1], "NEW-FILE", `"$0"`, 1)+" -passin pass:secret", converted)

		_, err = KeyPair(cert, converted)
		require.NoError(t, err, name)
	}
}

// A file with a block that pem.Decode would skip is refused, and the advice recovers every block.
func TestReformattedPEM(t *testing.T) {
	want := []*pem.Block{
		{Type: "CERTIFICATE", Headers: map[string]string{}, Bytes: bytes.Repeat([]byte("\xff\xfeleaf"), 40)},
		{Type: "EC PRIVATE KEY", Headers: map[string]string{}, Bytes: bytes.Repeat([]byte("\x9ekey"), 31)},
	}
	cert, key := string(pem.EncodeToMemory(want[0])), string(pem.EncodeToMemory(want[1]))
	both := cert + key
	replaceNewlines := func(text, with string) string { return strings.ReplaceAll(text, "\n", with) }
	wide := strings.Join(strings.Split(replaceNewlines(both, "\r\n"), ""), "\x00")
	commentedOut := replaceNewlines("\n"+cert, "\n# ") + "\n"

	for name, text := range map[string]string{
		"byte-order mark":        "\ufeff" + both,
		"mark on the second":     cert + "\ufeff" + key,
		"UTF-16LE":               "\xff\xfe" + wide + "\x00",
		"UTF-16BE":               "\xfe\xff\x00" + wide,
		"CR line endings":        replaceNewlines(both, "\r"),
		"CR after a comment":     replaceNewlines("# my CA\n"+both, "\r"),
		"indented":               "key: |" + replaceNewlines("\n"+both, "\n    "),
		"one line":               replaceNewlines(both, " "),
		"joined without newline": strings.TrimSpace(cert) + key,
		"JSON string":            `"` + replaceNewlines(both, `\r\n`) + `",`,
		"in quotes":              "'" + both + "'",
		"from a mail":            "> " + replaceNewlines(both, "\u00a0\n> "),
		"base64 of one line":     base64.StdEncoding.EncodeToString([]byte(replaceNewlines(both, `\n`))),
		"with a removed block":   "\ufeff" + both + commentedOut,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			old := filepath.Join(dir, "the broker's $KEY")
			require.NoError(t, os.WriteFile(old, []byte(text), 0o600))

			_, err := readBlocks(old)
			require.ErrorContains(t, err, "is not plain PEM")
			advice := regexp.MustCompile("`(.+)`").FindStringSubmatch(err.Error())
			require.NotNil(t, advice, err)

			cmd := exec.Command("sh", "-c", advice[1])
			cmd.Dir = dir
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s\n%s", advice[1], out)

			converted := filepath.Join(dir, "NEW-FILE")
			got, err := readBlocks(converted)
			require.NoError(t, err)
			require.Equal(t, want, got)

			info, err := os.Stat(converted)
			require.NoError(t, err)
			require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
		})
	}

	plain := filepath.Join(t.TempDir(), "bundle")
	require.NoError(t, os.WriteFile(plain, []byte(commentedOut+both), 0o600))
	got, err := readBlocks(plain)
	require.NoError(t, err, "a block that is commented out is no fault")
	require.Equal(t, want, got)
}
