package nbtest

import (
	"cmp"
	"go/ast"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// failUnrunTests fails each cell that declares a test that never runs, or misspells a test's name.
func failUnrunTests(steps []*step) {
	for _, s := range steps {
		p := s.program
		if p == nil || (p.compileError != "" && !p.unresolved) {
			continue
		}

		for _, d := range p.Declarations {
			name := d.Keys[0]
			switch {
			case d.Cell != s.number:
			case hasChecks(d) && !isRun(name, steps):
				s.fails = cmp.Or(s.fails, "it declares "+name+", which no cell runs; "+
					"give it a cell of its own that starts with %test")
			case p.isTest && !isTest(d) && mayBeMeantAsTest(d, p) && !isUsed(name, steps):
				s.fails = cmp.Or(s.fails, name+" never runs, since nothing calls it, "+
					"and a test's name starts with Test and a capital letter; rename or remove it")
			}
		}
	}
}

var outputComment = regexp.MustCompile(`(?im)^\s*//\s*(unordered )?output:`)

// hasChecks reports whether go test would run d and could fail it.
func hasChecks(d *cells.Declaration) bool {
	switch name := d.Keys[0]; {
	case !isForTesting(d):
		return false
	case strings.HasPrefix(name, "Example"):
		return outputComment.MatchString(d.Text)
	case strings.HasPrefix(name, "Fuzz"):
		return strings.Contains(d.Text, "*testing.F")
	}
	return isTest(d)
}

// isRun reports whether some cell runs or calls a test with that name. It may be a later version.
func isRun(name string, steps []*step) bool {
	return slices.ContainsFunc(steps, func(s *step) bool {
		p := s.program
		runs := func(d *cells.Declaration) bool { return d.Keys[0] == name && p.mayRun(d) }
		return p != nil && (slices.ContainsFunc(p.Declarations, runs) || p.reach(cells.Calls)[name])
	})
}

// isUsed reports whether any other code has the name, even that of a skipped cell.
func isUsed(name string, steps []*step) bool {
	return slices.ContainsFunc(steps, func(s *step) bool {
		x, err := cells.Split(s.text).Parse()
		if err != nil {
			return false
		}

		uses := func(d *cells.Declaration) bool { return d.Keys[0] != name && d.Uses[name] }
		return slices.ContainsFunc(x.Declarations(s.number), uses) ||
			(x.Main != nil && cells.Uses(x.Main)[name])
	})
}

var testLike = regexp.MustCompile(`^\p{Lu}|^t[est]{2}|[Tt]est`) // as in TsetA, tesA and testA

// mayBeMeantAsTest reports whether d has the signature of a test, and is not plainly a helper for
// the tests beside it.
func mayBeMeantAsTest(d *cells.Declaration, p *program) bool {
	if testParameter(d) == "" || d.Node.(*ast.FuncDecl).Type.Results != nil || d.Uses[".Helper"] {
		return false
	}
	return p.SelectedTests() == nil || testLike.MatchString(d.Keys[0])
}
