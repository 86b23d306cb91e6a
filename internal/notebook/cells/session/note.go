package session

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// notes returns a line for each way in which a program differs from what the screen suggests.
func (s *Session) notes(p *cells.Program, isTest bool) []string {
	var notes []string
	if line := s.outOfStep(p, isTest); line != "" {
		notes = append(notes, line)
	}
	if stub := p.Unmatched; stub != nil {
		head, _, _ := strings.Cut(stub.Text, " {\n")
		head, _, _ = strings.Cut(head, " { ")
		notes = append(notes, fmt.Sprintf("%s is not graded, because the exercise in cell [%d] needs `%s`.",
			stub.DisplayName(), s.builds[stub.Cell].count, head))
	}
	return notes
}

// outOfStep returns one line that names the cells which would change a program if they ran as the
// screen shows them, or stood above it. It returns "" if there are none, as it does whenever cells
// run from the top in a new kernel.
func (s *Session) outOfStep(p *cells.Program, isTest bool) string {
	u := newUsage(p, isTest)
	var findings []string
	if !s.current.resets {
		findings = s.checkAllAbove(u)
	}

	for _, c := range s.view.below {
		r := s.runs[c.ID]
		if r == nil {
			continue
		}
		if r.resets {
			break
		}
		if d := u.redefinedBy(r.record); d != nil {
			findings = append(findings, fmt.Sprintf(
				"cell [%d] below redefines %s, which has no effect here", r.count, d.DisplayName()))
		}
	}

	const most = 3
	if more := len(findings) - most; more > 0 {
		findings = append(findings[:most], fmt.Sprintf("and %d more", more))
	}
	if findings == nil {
		return ""
	}
	return strings.Join(findings, "; ") + "."
}

// checkAllAbove says how each cell above is out of step with a program, if it is.
func (s *Session) checkAllAbove(u *usage) (findings []string) {
	nearer := map[string]bool{} // the keys whose definition in a nearer cell wins
	add := func(list []*cells.Declaration) {
		for _, d := range list {
			for _, key := range d.Keys {
				nearer[key] = d.Names != nil || d.Receiver != ""
			}
		}
	}

	own := slices.DeleteFunc(slices.Clone(u.program.Declarations), func(d *cells.Declaration) bool {
		return d.Cell != u.program.Cell
	})
	add(own)
	for _, c := range slices.Backward(s.view.above) {
		r := s.runs[c.ID]
		if finding := s.checkAbove(c, r, u, nearer); finding != "" {
			findings = append(findings, finding)
		}
		if r != nil && r.resets {
			break
		}
		if r != nil && r.record != nil {
			add(r.record.Declarations)
		}
	}
	slices.Reverse(findings)
	return findings
}

// checkAbove says how a cell above, whose run may be nil, is out of step with a program, or returns "".
func (s *Session) checkAbove(c *shownCell, r *run, u *usage, nearer map[string]bool) string {
	var had []*cells.Declaration
	state := "has not run"
	switch {
	case r == nil:
	case c.Text == r.compiled || (c.Text == r.Text && r.record == nil):
		return ""
	case c.Text == r.Text:
		had, state = r.record.Declarations, "did not compile"
	default:
		state = "was edited since it ran"
		if r.record != nil {
			had = r.record.Declarations
		}
	}

	c.parse()
	differs := func(d *cells.Declaration, others []*cells.Declaration) bool {
		isFinal := slices.ContainsFunc(d.Keys, func(key string) bool { return !nearer[key] })
		return isFinal && !slices.ContainsFunc(others, func(o *cells.Declaration) bool { return o.Text == d.Text })
	}
	for _, d := range had {
		if differs(d, c.own) && u.runs(d) {
			return fmt.Sprintf("%s %s, so this cell has its old %s", s.title(c, d), state, d.DisplayName())
		}
	}
	for _, d := range c.own {
		if differs(d, had) && u.wouldChangeWith(d) {
			return fmt.Sprintf("%s %s, so this cell lacks its %s", s.title(c, d), state, d.DisplayName())
		}
	}

	if before, now := startOrder(had, c.own), startOrder(c.own, had); !slices.Equal(before, now) &&
		slices.ContainsFunc(had, u.runs) {
		return fmt.Sprintf("%s %s, so this cell initializes its declarations in their old order",
			s.title(c, nil), state)
	}

	var ran string
	if r != nil {
		ran = r.Text
	}
	if !slices.Equal(memoryCommands(c.syntax.Source), memoryCommands(cells.Split(ran))) {
		return fmt.Sprintf("%s %s, so its %%rm or %%reset is not as shown", s.title(c, nil), state)
	}

	if r == nil || r.record == nil {
		return ""
	}
	for _, i := range cells.Imports(c.syntax.File) {
		if !slices.Contains(r.record.Imports, i) && u.wouldChangeWithImport(i) {
			return fmt.Sprintf("cell [%d] %s, so this cell lacks its import %s", r.count, state, i)
		}
	}
	return ""
}

// startOrder returns the code of a list that runs at a program's start, if others has it too.
func startOrder(list, others []*cells.Declaration) (texts []string) {
	for _, kind := range []token.Token{token.VAR, token.FUNC} {
		for _, d := range list {
			isSame := func(o *cells.Declaration) bool { return o.Text == d.Text }
			if d.Kind == kind && d.RunsAtStart() && slices.ContainsFunc(others, isSame) {
				texts = append(texts, d.Text)
			}
		}
	}
	return texts
}

// memoryCommands returns a cell's %rm and %reset commands.
func memoryCommands(source *cells.Source) (list []string) {
	for _, c := range source.Commands {
		if name, args := c.Magic(); name == "rm" || name == "remove" || (name == "reset" && len(args) == 0) {
			list = append(list, c.Text)
		}
	}
	return list
}

// A usage is the code that a program's result may depend on.
type usage struct {
	program *cells.Program
	names   map[string]bool               // its identifiers
	byKey   map[string]*cells.Declaration // its declarations
	all     map[string]*cells.Declaration // those and the program's other declarations

	needs func(uses map[string]bool) map[string]bool // among all of them
}

func newUsage(p *cells.Program, isTest bool) *usage {
	roots := map[string]bool{}
	if p.Main != nil {
		maps.Copy(roots, p.Main.Uses)
	}
	for _, d := range p.Declarations {
		if runsUnnamed(d) || (d.Cell == p.Cell && (isTest || d.RunsAtStart())) {
			maps.Copy(roots, d.Uses)
		}
	}

	u := &usage{program: p, byKey: map[string]*cells.Declaration{}, all: map[string]*cells.Declaration{}}
	u.needs = cells.Needs(p.Declarations)
	u.names = u.needs(roots)
	for _, d := range p.Declarations {
		for _, key := range d.Keys {
			u.all[key] = d
			if cells.MayNeed(u.names, d) {
				u.byKey[key] = d
			}
		}
	}
	return u
}

// runsUnnamed reports whether d is an init function or a blank variable with an effect.
func runsUnnamed(d *cells.Declaration) bool { return d.Names == nil && d.RunsAtStart() }

// runs reports whether the program has d, and may run it.
func (u *usage) runs(d *cells.Declaration) bool {
	isC := d.Kind == token.IMPORT && u.names["C"]
	return slices.ContainsFunc(d.Keys, func(key string) bool {
		hasIt := u.all[key] != nil && u.all[key].Cell == d.Cell
		return hasIt && (u.byKey[key] != nil || d.RunsAtStart() || isC)
	})
}

// wouldChangeWith reports whether a declaration that the program lacks could change its result.
func (u *usage) wouldChangeWith(d *cells.Declaration) bool {
	hidesBuiltin := func(name string) bool {
		return u.names[name] && u.all[name] == nil && types.Universe.Lookup(name) != nil
	}
	isNewMethod := u.byKey[d.Receiver] != nil && u.all[d.Keys[0]] == nil
	return runsUnnamed(d) || isNewMethod || u.isRedefinedBy(d) || slices.ContainsFunc(d.Names, hidesBuiltin) ||
		d.RunsAtStart() && u.sharesVariableWith(d)
}

// sharesVariableWith reports whether an initializer may change a variable that the program uses.
func (u *usage) sharesVariableWith(d *cells.Declaration) bool {
	for name := range u.needs(d.Uses) {
		if used := u.byKey[name]; used != nil && used.Kind == token.VAR {
			return true
		}
	}
	return false
}

func (u *usage) wouldChangeWithImport(i cells.Import) bool {
	return i.Name == "_" || slices.ContainsFunc(u.program.Imports, func(other cells.Import) bool {
		return other.Key() == i.Key() && other.Path != i.Path && u.names[i.Identifier()]
	})
}

// isRedefinedBy reports whether d is another version of a declaration that the program uses.
func (u *usage) isRedefinedBy(d *cells.Declaration) bool {
	return slices.ContainsFunc(d.Keys, func(key string) bool {
		return u.byKey[key] != nil && u.byKey[key].Text != d.Text
	})
}

// redefinedBy returns the first such declaration of a record, which may be nil.
func (u *usage) redefinedBy(r *cells.Record) *cells.Declaration {
	if r == nil {
		return nil
	}
	if i := slices.IndexFunc(r.Declarations, u.isRedefinedBy); i >= 0 {
		return r.Declarations[i]
	}
	return nil
}
