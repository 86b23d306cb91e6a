package main

import (
	"go/types"
	"strings"
)

// canBeNamed reports whether code outside the module can refer to t.
func canBeNamed(t types.Type) bool { return visible(t, map[types.Type]bool{}) }

func visible(t types.Type, seen map[types.Type]bool) bool {
	if t == nil || seen[t] {
		return true
	}
	seen[t] = true
	switch t := t.(type) {
	case *types.Alias:
		return exported(t.Obj())
	case *types.Named:
		for arg := range t.TypeArgs().Types() {
			if !visible(arg, seen) {
				return false
			}
		}
		return exported(t.Obj())
	case interface{ Elem() types.Type }: // matches pointer, slice, array, map and channel types
		if m, ok := t.(*types.Map); ok && !visible(m.Key(), seen) {
			return false
		}
		return visible(t.Elem(), seen)
	case *types.Tuple:
		for v := range t.Variables() {
			if !visible(v.Type(), seen) {
				return false
			}
		}
	case *types.Signature:
		return t.TypeParams().Len() == 0 && visible(t.Params(), seen) && visible(t.Results(), seen)
	case *types.Struct:
		for f := range t.Fields() {
			if !f.Exported() || !visible(f.Type(), seen) {
				return false
			}
		}
	case *types.Interface:
		for m := range t.Methods() {
			if !m.Exported() || !visible(m.Type(), seen) {
				return false
			}
		}
	case *types.TypeParam:
		return false
	}
	return true
}

func exported(o *types.TypeName) bool {
	return o.Pkg() == nil || o.Exported() && !strings.Contains(o.Pkg().Path()+"/", "/internal/")
}
