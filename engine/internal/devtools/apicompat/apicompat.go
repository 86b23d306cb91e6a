// Package apicompat checks that every name in the user docs keeps existing.
//
// The directory testdata has one sorted list for each kind of name:
//
//   - documented.txt has Go packages, names, methods and fields. They come from the lessons' cells
//     and qualified code spans, the build track, the starter notebook, the programs and code spans
//     of the README and the manual (except upgrade.md), and the tests that the playground exports.
//     An unqualified name in a code span, such as Close, stands for every match in the packages and
//     types that its page shows; a wrong one belongs in falseMatches.
//   - python.txt has the Python client's names and parameters, from the pages that use the client.
//   - json.txt and exit-codes.txt come from runs of the command, in its compatibility_test.go. A new
//     field is added by hand.
//   - The others have the commands, settings, metrics, HTTP fields, messages and Kafka requests of
//     the generated references.
//
// A test fails if a listed name is gone, or if the docs show a name that is not listed. To add such
// names, run:
//
//	go test ./engine/internal/devtools/apicompat ./engine/cmd/logbook -run Documented -update
//
// Nothing removes a line, so deleting a name together with its paragraph still fails.
package apicompat

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"logbook/engine/internal/devtools/docgen"
)

const (
	listDir       = "engine/internal/devtools/apicompat/testdata"
	updateCommand = "go test ./engine/internal/devtools/apicompat ./engine/cmd/logbook -run Documented -update"
)

// Check fails the test if a name in the list is not among the existing names, or a documented name
// is not in the list. With -update, it adds the documented names instead.
func Check(t *testing.T, list string, existing, documented []string) {
	t.Helper()
	CheckFunc(t, list, func(name string) bool { return slices.Contains(existing, name) }, documented)
}

// CheckFunc is like Check, but calls exists for each name in the list.
func CheckFunc(t *testing.T, list string, exists func(name string) bool, documented []string) {
	t.Helper()
	path := filepath.Join(docgen.Dir(), "..", listDir, list)
	if err := checkList(path, exists, documented, docgen.Updating()); err != nil {
		t.Error(err)
	}
}

func checkList(path string, exists func(string) bool, documented []string, update bool) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	listed := strings.FieldsFunc(string(data), func(r rune) bool { return r == '\n' || r == '\r' })
	isListed := func(name string) bool { return slices.Contains(listed, name) }

	var errs []error
	if gone := without(listed, exists); len(gone) > 0 {
		errs = append(errs, fmt.Errorf("these names no longer exist, which breaks programs that "+
			"follow the docs:\n\t%s\nrestore them; or, if users gain from the break, delete them from "+
			"%s and give the upgrade step in CHANGELOG.md", strings.Join(gone, "\n\t"), path))
	}

	switch added := without(documented, isListed); {
	case len(added) == 0:
	case update:
		all := slices.Sorted(slices.Values(slices.Concat(listed, added)))
		errs = append(errs, os.WriteFile(path, []byte(strings.Join(all, "\n")+"\n"), 0o644))
	default:
		errs = append(errs, fmt.Errorf("the docs show names that %s lacks:\n\t%s\n"+
			"to keep them in later releases, run: %s", path, strings.Join(added, "\n\t"), updateCommand))
	}
	return errors.Join(errs...)
}

// without returns the distinct names for which drop is false, in order.
func without(names []string, drop func(string) bool) []string {
	sorted := slices.Sorted(slices.Values(names))
	return slices.DeleteFunc(slices.Compact(sorted), drop)
}
