// Package testmode tells tests whether they were built with the "exhaustive" tag.
//
// Plain go test runs the tests that suit an edit-test cycle. Long enumerations, many-seed
// simulations and tests that rebuild the module run with go test -tags exhaustive.
package testmode

import "testing"

// SkipUnlessExhaustive skips the test unless the "exhaustive" build tag is set.
// The reason says why the test is slow.
func SkipUnlessExhaustive(t testing.TB, reason string) {
	t.Helper()
	if !Exhaustive {
		t.Skipf("%s; run it with -tags exhaustive", reason)
	}
}
