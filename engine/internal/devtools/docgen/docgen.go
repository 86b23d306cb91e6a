// Package docgen helps tests keep the pages in docs accurate. Reference tables are generated from the code, and a test
// fails if one is stale. To regenerate them, run:
//
//	go test ./engine/internal/devtools/docgen ./engine/cmd/logbook -run Manual -update
package docgen

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "regenerate the generated sections of the manual")

// Updating reports whether the test runs with -update.
func Updating() bool { return *update }

// packageDir is where the test began, before any t.Chdir. Unlike this file's name, it does not
// depend on -trimpath.
var packageDir, _ = os.Getwd()

// Dir returns the path of the docs directory.
func Dir() string {
	root := packageDir
	for root != filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			break
		}
		root = filepath.Dir(root)
	}
	return filepath.Join(root, "docs")
}

// Block checks that a generated section of a documentation page is up to date. The section lies between
// "<!-- generated: NAME -->" and "<!-- end -->". With -update, Block rewrites the section.
func Block(t *testing.T, page, name, text string) {
	t.Helper()
	path := filepath.Join(Dir(), page)
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(data), "<!-- generated: "+name+" -->\n")
	old, after, end := strings.Cut(rest, "<!-- end -->")
	if !ok || !end {
		t.Fatalf("docs/%s has no section <!-- generated: %s --> … <!-- end -->", page, name)
	}
	text = strings.TrimSpace(text) + "\n"
	if old == text {
		return
	}
	if !*update {
		t.Fatalf("section %q of docs/%s is stale; run: go test ./engine/internal/devtools/docgen ./engine/cmd/logbook -run Manual -update", name, page)
	}
	if err := os.WriteFile(path, []byte(before+"<!-- generated: "+name+" -->\n"+text+"<!-- end -->"+after), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Table returns a Markdown table.
func Table(head []string, rows [][]string) string {
	var b strings.Builder
	line := func(cells []string) {
		for i, c := range cells {
			cells[i] = strings.ReplaceAll(strings.ReplaceAll(c, "|", `\|`), "\n", " ")
		}
		b.WriteString("| " + strings.Join(cells, " | ") + " |\n")
	}
	line(head)
	b.WriteString("|" + strings.Repeat(" --- |", len(head)) + "\n")
	for _, r := range rows {
		line(r)
	}
	return b.String()
}
