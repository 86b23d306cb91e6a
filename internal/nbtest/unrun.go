package nbtest

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// failUnrunTests fails each cell that declares a test that never runs, or misspells a test's name.
func failUnrunTests(steps []*step) {
	for _, s := range steps {
		p := s.program
		if p == nil || (p.compileError != "" && !p.unresolved) {
			continue
		}

		for _, d := range p.declarations {
			name := d.keys[0]
			switch {
			case d.cell != s.number:
			case hasChecks(d) && !isRun(name, steps):
				s.fails = cmp.Or(s.fails, "it declares "+name+", which no cell runs; "+
					"give it a cell of its own that starts with %test")
			case p.isTest && !d.isTest() && mayBeMeantAsTest(d, p) && !isUsed(name, steps):
				s.fails = cmp.Or(s.fails, name+" never runs, since nothing calls it, "+
					"and a test's name starts with Test and a capital letter; rename or remove it")
			}
		}
	}
}

var outputComment = regexp.MustCompile(`(?im)^\s*//\s*(unordered )?output:`)

// hasChecks reports whether go test would run d and could fail it.
func hasChecks(d *declaration) bool {
	switch name := d.keys[0]; {
	case !d.isForTesting():
		return false
	case strings.HasPrefix(name, "Example"):
		return outputComment.MatchString(d.text)
	case strings.HasPrefix(name, "Fuzz"):
		return strings.Contains(d.text, "*testing.F")
	}
	return d.isTest()
}

// isRun reports whether some cell runs or calls a test with that name. It may be a later version.
func isRun(name string, steps []*step) bool {
	return slices.ContainsFunc(steps, func(s *step) bool {
		p := s.program
		runs := func(d *declaration) bool { return d.keys[0] == name && p.mayRun(d) }
		return p != nil && (slices.ContainsFunc(p.declarations, runs) || p.reached()[name])
	})
}

// isUsed reports whether any other code has the name, even that of a skipped cell.
func isUsed(name string, steps []*step) bool {
	return slices.ContainsFunc(steps, func(s *step) bool {
		x, err := Split(s.text).parse()
		if err != nil {
			return false
		}

		uses := func(d *declaration) bool { return d.keys[0] != name && d.uses[name] }
		return slices.ContainsFunc(x.declarations(s.number), uses) ||
			(x.main != nil && usesOf(x.main)[name])
	})
}

var (
	noResults = regexp.MustCompile(`\*testing\.T\s*\)\s*\{$`)
	testLike  = regexp.MustCompile(`^\p{Lu}|^t[est]{2}|[Tt]est`) // as in TsetA, tesA and testA
)

// mayBeMeantAsTest reports whether d has the signature of a test, and is not plainly a helper for
// the tests beside it.
func mayBeMeantAsTest(d *declaration, p *program) bool {
	if d.parameter == "" || !noResults.MatchString(d.text[:d.bodyStart]) || d.uses[".Helper"] {
		return false
	}
	return p.selected() == nil || testLike.MatchString(d.keys[0])
}
