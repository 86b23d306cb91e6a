package cells

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// A Rule reports whether code with some identifiers and selectors leads to a declaration. It knows
// no types, so it has to guess about methods. [MayNeed] and [Calls] err in opposite directions.
type Rule func(uses map[string]bool, d *Declaration) bool

// Reach returns uses, with the identifiers and selectors of each declaration among all that they
// lead to, directly or not.
func Reach(uses map[string]bool, all []*Declaration, leadsTo Rule) map[string]bool {
	reached := map[string]bool{}
	maps.Copy(reached, uses)

	rest := slices.Clone(all)
	for size := -1; size != len(rest); {
		size = len(rest)
		rest = slices.DeleteFunc(rest, func(d *Declaration) bool {
			if !leadsTo(reached, d) {
				return false
			}
			maps.Copy(reached, d.Uses)
			return true
		})
	}
	return reached
}

// Needs returns a function that is [Reach] with the rule [MayNeed]. It visits only the declarations
// that it reaches, so it suits many searches among the same ones.
func Needs(all []*Declaration) func(uses map[string]bool) map[string]bool {
	byName := map[string][]*Declaration{}
	for _, d := range all {
		for _, name := range append([]string{d.Receiver}, d.Names...) {
			byName[name] = append(byName[name], d)
		}
	}

	return func(uses map[string]bool) map[string]bool {
		reached := map[string]bool{}
		for queue := []map[string]bool{uses}; len(queue) > 0; queue = queue[1:] {
			for name, isUsed := range queue[0] {
				if isUsed && !reached[name] {
					reached[name] = true
					for _, d := range byName[name] {
						queue = append(queue, d.Uses)
					}
				}
			}
		}
		return reached
	}
}

// MayNeed is the rule for code that must not be missed. It errs on the side of too much: a type
// leads to all of its methods, since sort.Sort or fmt.Println need not name them.
func MayNeed(uses map[string]bool, d *Declaration) bool {
	return uses[d.Receiver] || slices.ContainsFunc(d.Names, func(name string) bool { return uses[name] })
}

// Calls is the rule for a reason to skip a cell. It errs on the side of too little: a method counts
// only if its name is selected, or an unused one that reads the keyboard would silence a test.
func Calls(uses map[string]bool, d *Declaration) bool {
	return MayNeed(uses, d) && (d.Receiver == "" || d.IsSelectedIn(uses))
}

// IsSelectedIn reports whether d is a method whose name is selected, from a value of any type.
func (d *Declaration) IsSelectedIn(uses map[string]bool) bool {
	_, method, _ := strings.Cut(d.Keys[0], "~")
	return d.Receiver != "" && uses["."+method]
}

// RunsAtStart reports whether d is an init function, or an initializer that may have an effect.
// Such code runs although nothing leads to it.
func (d *Declaration) RunsAtStart() bool {
	return d.IsInit() || (d.Value != nil && mayHaveEffect(d.Value))
}

// mayHaveEffect reports whether evaluating e could do more than yield a value.
func mayHaveEffect(e ast.Expr) (may bool) {
	harmless := []string{"make", "new", "len", "[]byte", "errors.New"}
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.CallExpr:
			name := types.ExprString(n.Fun)
			_, isConversion := types.Universe.Lookup(name).(*types.TypeName)
			may = may || (!isConversion && !slices.Contains(harmless, name))
		case *ast.IndexExpr, *ast.SliceExpr, *ast.TypeAssertExpr:
			may = true
		case *ast.UnaryExpr:
			may = may || n.Op == token.ARROW
		case *ast.BinaryExpr:
			_, isLiteral := n.Y.(*ast.BasicLit)
			may = may || ((n.Op == token.QUO || n.Op == token.REM) && !isLiteral)
		}
		return true
	})
	return may
}
