package fault_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	errorType = regexp.MustCompile(`(?m)^func \(e \*([A-Z]\w+)\) Error\(\) string`)
	errorVar  = regexp.MustCompile(`(?m)^(?:var |\t)(Err[A-Z]\w*) += (errors\.New|fmt\.Errorf)\(`)
)

// Every exported engine error must declare an error code. Otherwise clients would see it as an internal error.
func TestEveryExportedErrorHasACode(t *testing.T) {
	found := 0
	for _, name := range []string{
		"topic", "record", "commitlog", "group", "internal/broker/share", "internal/broker/transaction", "replica",
		"metadata", "controller", "node", "service", "internal/broker/coordinator", "internal/offsets",
	} {
		files, err := filepath.Glob(filepath.Join("../..", name, "[^.]*.go"))
		require.NoError(t, err)
		var source strings.Builder
		for _, f := range files {
			if !strings.HasSuffix(f, "_test.go") {
				data, err := os.ReadFile(f)
				require.NoError(t, err)
				source.Write(data)
			}
		}
		for _, m := range errorType.FindAllStringSubmatch(source.String(), -1) {
			found++
			assert.Regexp(t, `func \((e )?\*`+m[1]+`\) Fault\(\)`, source.String(), "%s.%s has no method Fault", name, m[1])
		}
		// Skip the sentinel errors of package record. They are always wrapped in a FrameError, which declares the code.
		if name != "record" {
			for _, m := range errorVar.FindAllStringSubmatch(source.String(), -1) {
				t.Errorf("%s.%s is created with %s; use fault.New", name, m[1], m[2])
			}
		}
	}
	assert.Greater(t, found, 50)
}
