package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The package is reproducible, and dpkg-deb reports the expected files, owners and modes.
func TestDebianPackage(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("dpkg-deb is not installed")
	}
	t.Chdir("../../..")
	when := time.Unix(1_700_000_000, 0)
	files := []file{{"bin/logbook", 0o755, []byte("#!/bin/sh\n")}, {"share/man/man1/logbook.1", 0o644, []byte(".TH logbook 1\n")}}
	deb, err := buildDeb("amd64", files, when)
	require.NoError(t, err)
	again, err := buildDeb("amd64", files, when)
	require.NoError(t, err)
	assert.Equal(t, deb, again, "the same files give the same package")
	at := filepath.Join(t.TempDir(), "logbook.deb")
	require.NoError(t, os.WriteFile(at, deb, 0o600))
	ask := func(args ...string) string {
		out, err := exec.Command("dpkg-deb", append(args, at)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	assert.Contains(t, ask("--info"), "Package: logbook")
	list := ask("--contents")
	assert.Regexp(t, `-rwxr-xr-x root/root .* \./usr/bin/logbook\n`, list)
	assert.Regexp(t, `-rw-r----- root/root .* \./etc/logbook/logbook\.env\n`, list)
	assert.Contains(t, list, "./usr/share/man/man1/logbook.1.gz")
	assert.Contains(t, list, "./usr/lib/systemd/system/logbook.service")
}

func TestDebianVersionOrdersBeforeTheRelease(t *testing.T) {
	if _, err := exec.LookPath("dpkg"); err != nil {
		t.Skip("dpkg is not installed")
	}
	for _, pair := range [][2]string{{"1.1.0", "1.3.0-dev"}, {"1.3.0-dev", "1.3.0"}} {
		assert.NoError(t, exec.Command("dpkg", "--compare-versions", debianVersion(pair[0]), "lt", debianVersion(pair[1])).Run(), pair)
	}
}
