package apicompat_test

import (
	"go/scanner"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// A page finds the Go names in fragments of code that cannot be type-checked, such as
// `c.Crash(1)`. An unqualified name stands for every match in the packages that the page names and
// the types that it leads to.
type page struct {
	names      nameSet
	qualifiers map[string]*types.Package
	packages   map[*types.Package]bool
	types      map[*types.TypeName]bool
}

// addFragments adds the names in the fragments of one page.
func (s nameSet) addFragments(api goAPI, fragments []string) {
	p := newPage(s, api)
	chains := selectorChains(fragments)

	// A fragment can depend on a later one, so repeat until the page leads to nothing new.
	for size := -1; size != len(p.packages)+len(p.types); {
		size = len(p.packages) + len(p.types)
		for _, chain := range chains {
			p.resolve(chain)
		}
	}
}

// addQualified adds only the names that start with a package, as in `stage.AcksAll`.
func (s nameSet) addQualified(api goAPI, fragments []string) {
	p := newPage(s, api)
	for _, chain := range selectorChains(fragments) {
		p.resolveQualified(chain)
	}
}

func newPage(names nameSet, api goAPI) *page {
	p := &page{
		names:      names,
		qualifiers: map[string]*types.Package{},
		packages:   map[*types.Package]bool{},
		types:      map[*types.TypeName]bool{},
	}
	for path, pkg := range api {
		// The build track's packages repeat the names of others, such as log and group.
		if isPublic(pkg) && !strings.HasPrefix(path, module+"tutorials/track/") {
			p.qualifiers[pkg.Name()] = pkg
		}
	}
	return p
}

func (p *page) resolve(chain []string) {
	if p.resolveQualified(chain) {
		return
	}

	for _, pkg := range slices.Collect(maps.Keys(p.packages)) {
		p.resolveIn(pkg, chain)
	}
	if !token.IsExported(chain[0]) {
		chain = chain[1:] // a variable
	}
	for _, owner := range slices.Collect(maps.Keys(p.types)) {
		p.resolveMembers(owner.Type(), chain)
	}
}

func (p *page) resolveQualified(chain []string) bool {
	pkg := p.qualifiers[chain[0]]
	return pkg != nil && len(chain) > 1 && p.resolveIn(pkg, chain[1:])
}

func (p *page) resolveIn(pkg *types.Package, chain []string) bool {
	object := pkg.Scope().Lookup(chain[0])
	if object == nil || !p.names.add(object) {
		return false
	}

	p.packages[pkg] = true
	p.reach(object.Type())
	p.resolveMembers(object.Type(), chain[1:])
	return true
}

func (p *page) resolveMembers(of types.Type, chain []string) {
	for _, name := range chain {
		object := member(of, name)
		if object == nil {
			return
		}
		p.names.addMember(of, name)
		of = object.Type()
		p.reach(of)
	}
}

// reach notes the types that a reader gets from, or passes to, a value of type t.
func (p *page) reach(t types.Type) {
	switch t := t.(type) {
	case *types.Alias:
		p.types[t.Obj()] = true
	case *types.Named:
		if isPublic(t.Obj().Pkg()) {
			p.types[t.Obj()] = true
		}
		for argument := range t.TypeArgs().Types() {
			p.reach(argument)
		}
	case *types.Signature:
		p.reach(t.Params())
		p.reach(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			p.reach(v.Type())
		}
	case interface{ Elem() types.Type }:
		p.reach(t.Elem())
	}
}

// selectorChains returns the identifiers outside strings and comments, with a.B.C as one chain.
func selectorChains(fragments []string) (chains [][]string) {
	for _, code := range fragments {
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile("", -1, len(code)), []byte(code), nil, 0)

		var previous [2]token.Token
		for _, t, text := s.Scan(); t != token.EOF; _, t, text = s.Scan() {
			switch {
			case t != token.IDENT:
			case previous == [2]token.Token{token.IDENT, token.PERIOD}:
				chains[len(chains)-1] = append(chains[len(chains)-1], text)
			case previous[1] == token.PERIOD:
				chains = append(chains, []string{"_", text}) // a member of a call's result
			default:
				chains = append(chains, []string{text})
			}
			previous = [2]token.Token{previous[1], t}
		}
	}
	return chains
}
