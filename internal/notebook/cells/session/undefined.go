package session

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// undefinedName matches a name that is missing, or a method and its type.
var undefinedName = regexp.MustCompile(
	`^undefined: (\S+)$|undefined \(type \*?([\pL\pN_]+)\S* has no field or method ([^\s,)]+)\)`)

// declaringCellHint names the cell that declares what a problem finds undefined, or returns "".
func (s *Session) declaringCellHint(p problem) string {
	match := undefinedName.FindStringSubmatch(p.message)
	if match == nil {
		return ""
	}
	key := cmp.Or(match[1], match[2]+"~"+match[3])
	name := strings.Replace(key, "~", ".", 1)
	isIn := func(c *shownCell) bool {
		if !strings.Contains(c.Text, cmp.Or(match[1], match[3])) {
			return false
		}
		c.parse()
		return declares(key, cells.Imports(c.syntax.File), c.own)
	}
	title := func(c *shownCell) string { return s.title(c, declarationOf(key, c.own)) }

	for _, c := range slices.Backward(s.view.above) {
		switch r := s.runs[c.ID]; {
		case !isIn(c):
		case r == nil:
			return fmt.Sprintf("%s is declared above, in %s, which has not run. "+
				"Run it, or choose Run > Run All Above Selected Cell.", name, title(c))
		case r.record != nil && declares(key, r.record.Imports, r.record.Declarations):
			if d := declarationOf(key, r.record.Declarations); d != nil && d.Value != nil && len(d.Names) > 1 {
				return fmt.Sprintf("%s is declared in %s, but a later cell has removed it, or has redefined "+
					"one of %s, which are replaced together. If so, use another name there.",
					name, title(c), strings.Join(d.Names, ", "))
			}
			return fmt.Sprintf("%s is declared in %s, but a later %%rm or %%reset has removed it.", name, title(c))
		case c.Text == r.Text:
			return fmt.Sprintf("%s is declared in %s, which did not compile. Correct it, and run it.",
				name, title(c))
		default:
			return fmt.Sprintf("%s is declared in %s, which was edited since it ran. Run it again.",
				name, title(c))
		}
	}
	if i := slices.IndexFunc(s.view.below, isIn); i >= 0 {
		return fmt.Sprintf("%s is declared below, in %s, and a cell sees only those above it. "+
			"Move that cell up, or merge the two.", name, title(s.view.below[i]))
	}
	return ""
}

func declares(key string, imports []cells.Import, list []*cells.Declaration) bool {
	hasName := func(i cells.Import) bool { return i.Identifier() == key }
	return declarationOf(key, list) != nil || slices.ContainsFunc(imports, hasName)
}

// declarationOf returns the declaration that has a key, or nil.
func declarationOf(key string, list []*cells.Declaration) *cells.Declaration {
	for _, d := range list {
		if slices.Contains(d.Keys, key) {
			return d
		}
	}
	return nil
}
