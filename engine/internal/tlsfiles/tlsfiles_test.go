package tlsfiles

import (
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
