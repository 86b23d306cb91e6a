package nbtest

import (
	"cmp"
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// A sharedPackage is the test's own package. It takes a cell only if the cell behaves there as in its own program.
type sharedPackage struct {
	imports      []cells.Import
	declarations []*cells.Declaration
	meanings     map[string]string // what each name stands for
	cells        map[int]bool
	rejected     map[int]string // why the other cells are not in it
}

// share divides the cells. The code of the cells in vetoed stays out.
func share(m *module, steps []*step, vetoed map[int]bool) *sharedPackage {
	sp := newSharedPackage()
	// The cells that only declare come last: a type may get its methods in a later cell, before anything runs.
	for _, runs := range []bool{true, false} {
		for _, s := range steps {
			if s.program == nil || s.runs() != runs {
				continue
			}
			why := s.unshareable(vetoed)
			if why == "" && (runs || !sp.hasDeclarationsOf(s.program)) {
				why = sp.add(s.program)
			}
			sp.cells[s.number] = why == ""
			sp.rejected[s.number] = why
		}
	}

	// A package of the user's may do anything when it is initialized, which must not affect the
	// cells that do not import it.
	if slices.ContainsFunc(sp.coverImports(m, steps), func(i cells.Import) bool { return !isLogbook(i) }) {
		rejected := sp.rejected
		sp = newSharedPackage()
		for number, why := range rejected {
			sp.rejected[number] = cmp.Or(why, "the test imports a package that this cell does not")
		}
	}
	sp.imports = append(sp.imports, sp.coverImports(m, steps)...)
	return sp
}

func newSharedPackage() *sharedPackage {
	return &sharedPackage{meanings: runnerNames(), cells: map[int]bool{}, rejected: map[int]string{}}
}

// coverImports returns blank imports of the user's and Logbook's packages that only separate cells
// import. The go command reports coverage only for the dependencies of a test.
func (sp *sharedPackage) coverImports(m *module, steps []*step) (imports []cells.Import) {
	for _, s := range steps {
		if s.program == nil || s.program.compileError != "" {
			continue
		}
		for _, i := range s.program.Imports {
			isShared := slices.ContainsFunc(sp.imports, func(other cells.Import) bool { return other.Path == i.Path })
			if isShared || (!isLogbook(i) && !m.isOwn(i)) {
				continue
			}
			if len(s.program.goflags) > 0 { // the package may not build without them
				if failed, err := m.listErrors(nil, "-export", i.Path); err != nil || failed != nil {
					continue
				}
			}
			imports = append(imports, cells.Import{Name: "_", Path: i.Path})
		}
	}
	return imports
}

// runs reports whether the cell's Go code does more than declare.
func (s *step) runs() bool {
	return s.program.Main != nil || s.program.isTest || s.stored.Failed || s.stored.Stdout != "" || s.stored.Stderr != ""
}

var generatedName = regexp.MustCompile(`^(TestMain|` + solvedTest + `|cell\d+|TestCell\d+(_.*)?|Test.*_Cell\d+)$`)

// unshareable returns why a cell needs a program of its own, whatever the other cells are, or "".
func (s *step) unshareable(vetoed map[int]bool) string {
	p := s.program
	switch {
	case p.compileError != "":
		return "it did not compile when this test was generated"
	case s.stored.Failed && !s.stored.Raises:
		return "it failed in the kernel"
	case strings.Contains(s.stderr, " - deadlock!"):
		return "it deadlocks, which Go does not detect if another cell's import, such as net, uses cgo"
	case len(p.goflags) > 0:
		return "it is built with %goflags"
	case len(p.args) > 0:
		return "it has arguments"
	case s.seesPath:
		return "it can see the path of its package, which is main in the kernel"
	case p.isTest && p.ownTests() == nil:
		return "it declares no test of its own"
	case slices.ContainsFunc(p.Imports, func(i cells.Import) bool { return i.Name == "." }),
		slices.ContainsFunc(p.Declarations, func(d *cells.Declaration) bool { return d.Kind == token.IMPORT }):
		return "it has an import that affects the whole file"
	}
	all := slices.Clone(p.Declarations)
	if p.Main != nil {
		all = append(all, p.Main)
	}
	for _, d := range all {
		switch {
		case vetoed[d.Cell]:
			return fmt.Sprintf("go test would reject the code of cell %d, which the kernel accepts", d.Cell)
		case d.RunsAtStart():
			return fmt.Sprintf("an initializer or init function of cell %d runs when it starts", d.Cell)
		case d.Uses["flag"] || d.Uses["main"]:
			return "it uses its process's flags or main function"
		case isForTesting(d) && (!slices.Contains(p.ownTests(), d.Keys[0]) || testParameter(d) == "_"):
			return "go test would run " + d.Keys[0] + " differently"
		}
		for _, name := range d.Names {
			if types.Universe.Lookup(name) != nil || generatedName.MatchString(name) {
				return name + " means something else in the test"
			}
		}
	}
	return ""
}

func (sp *sharedPackage) hasDeclarationsOf(p *program) bool {
	return !slices.ContainsFunc(p.Declarations, func(d *cells.Declaration) bool { return d.Cell == p.Cell && !sp.has(d) })
}

func (sp *sharedPackage) has(d *cells.Declaration) bool {
	return slices.ContainsFunc(sp.declarations, func(other *cells.Declaration) bool { return other.Text == d.Text })
}

// add adds a program, or returns why it conflicts with the package.
func (sp *sharedPackage) add(p *program) string {
	meanings := map[string]string{"_": ""}
	for _, i := range p.Imports {
		meanings[i.Identifier()] += i.Path // there can be several blank imports
	}
	for _, d := range p.Declarations {
		for _, name := range d.Names {
			meanings[name] += d.Text
			if isTest(d) {
				meanings[name] += fmt.Sprint(d.Cell)
			}
		}
		if d.Kind == token.FUNC && d.Receiver != "" {
			meanings[d.Receiver] += d.Text // a new method can change how a value prints, or which interfaces it has
		}
	}
	for _, name := range slices.Sorted(maps.Keys(meanings)) {
		if old, ok := sp.meanings[name]; ok && old != meanings[name] {
			if name == "_" {
				return "it has another blank import than the rest of the test"
			}
			return name + " means something else in the rest of the test"
		}
	}
	maps.Copy(sp.meanings, meanings)
	sp.imports = append(sp.imports, p.Imports...)
	for _, d := range p.Declarations {
		if !sp.has(d) {
			sp.declarations = append(sp.declarations, d)
		}
	}
	return ""
}
