package cells

import (
	"cmp"
	"fmt"
	"strings"
)

// A Run identifies one execution of a cell.
type Run struct {
	Number int    // its declarations have it as their Cell
	ID     string // the same whenever that cell runs, even after an edit; empty if that is unknown
}

// A Record is what a cell declared in one run, or what a %rm removed.
type Record struct {
	Run
	Imports      []Import
	Declarations []*Declaration

	main    *Declaration
	implied map[string]string // the paths that goimports chose when the cell was built, by name
	removes string            // the key of a %rm
}

// Record returns what the cell declares, or the [*Error] with which the kernel refuses the cell.
func (x *Syntax) Record(run Run) (*Record, error) {
	if err := cmp.Or(x.checkDirectives(), x.checkImports()); err != nil {
		return nil, err
	}
	return &Record{
		Run: run, Imports: Imports(x.File), Declarations: x.Declarations(run.Number),
		main: x.statements(run.Number),
	}, nil
}

// Removal returns the record of "%rm key". The key init, _ or C stands for every nameless
// declaration of that sort, and main for the statements that grade answers.
func Removal(key string) *Record { return &Record{removes: key} }

// refusedDirectives has the advice for each directive that has no meaning in a program which is put
// together from several cells, in another directory.
var refusedDirectives = map[string]string{
	"//go:embed": "use os.ReadFile",
	"//go:debug": "use %env GODEBUG",
}

func (x *Syntax) checkDirectives() error {
	for _, group := range x.File.Comments {
		for _, c := range group.List {
			name := strings.Fields(c.Text)[0]
			if advice, ok := refusedDirectives[name]; ok {
				message := fmt.Sprintf("a cell cannot have %s; %s", name, advice)
				return &Error{Line: x.Line(c.Pos()), Message: message}
			}
		}
	}
	return nil
}

// checkImports refuses two imports of one name, as Go does. The second would replace the first.
func (x *Syntax) checkImports() error {
	paths := map[string]string{}
	for _, i := range Imports(x.File) {
		if other, ok := paths[i.Key()]; ok && other != i.Path {
			line := 1 + strings.Count(x.Code[:max(0, strings.Index(x.Code, i.Path+`"`))], "\n")
			message := fmt.Sprintf("the imports %q and %q are both called %s; give one another name",
				other, i.Path, i.Key())
			return &Error{Line: line, Message: message}
		}
		paths[i.Key()] = i.Path
	}
	return nil
}
