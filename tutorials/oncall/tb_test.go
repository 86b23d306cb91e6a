package oncall

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRunTest(t *testing.T) {
	for want, test := range map[string]func(t testing.TB){
		"ok":                   func(t testing.TB) { require.DirExists(t, t.TempDir()) },
		"FAIL: 2 is too many":  func(t testing.TB) { require.Equal(t, 1, 2, "2 is too many") },
		"FAIL: Should be true": func(t testing.TB) { assert.True(t, false) },
		"FAIL: no broker":      func(t testing.TB) { t.Fatal("no broker") },
		"skipped: later":       func(t testing.TB) { t.Skip("later") },
		"FAIL: panic: oops":    func(testing.TB) { panic("oops") },
	} {
		cleaned := false
		assert.Equal(t, want, runTest(func(t testing.TB) {
			t.Cleanup(func() { cleaned = true })
			test(t)
		}))
		assert.True(t, cleaned, want)
	}
}
