package release

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestVersionOf(t *testing.T) {
	for version, want := range map[string]string{
		"v1.7.2":       "1.7.2",
		"v1.8.0-rc.1":  "1.8.0-rc.1",
		"v1.7.2+dirty": Version,
		"v0.0.0":       Version,
		"(devel)":      Version,
		"":             Version,

		"v1.7.3-0.20260102030405-0123456789ab": Version,
	} {
		module := debug.Module{Path: modulePath(), Version: version}
		assert.Equal(t, want, versionOf(&debug.BuildInfo{Main: module}), "installed at %q", version)

		app := debug.BuildInfo{Main: debug.Module{Path: "example.com/app", Version: "v1.99.0"}}
		app.Deps = []*debug.Module{&module}
		assert.Equal(t, want, versionOf(&app), "required at %q", version)

		app.Deps = []*debug.Module{{Path: modulePath(), Version: "v1.0.0", Replace: &module}}
		assert.Equal(t, want, versionOf(&app), "replaced by %q", version)
	}
}
