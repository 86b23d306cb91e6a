package nbtest

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"slices"
	"strings"

	"logbook/internal/notebook/cells"
)

// A sourcePackage is a package that a joiner copies.
type sourcePackage struct {
	files  fs.FS
	dir    string
	prefix string // of its top-level names, in the copy
}

// A joiner makes one file of several packages, each of which may import the standard library and
// the earlier ones. It renames by object, so strings, fields and local names stay as they are.
type joiner struct {
	fset     *token.FileSet
	packages map[string]*types.Package // by name
	prefixes map[*types.Package]string

	imports []cells.Import
	code    strings.Builder
}

// join returns the code of some packages, without a package clause.
func join(packages ...sourcePackage) (string, error) {
	j := &joiner{
		fset: token.NewFileSet(), packages: map[string]*types.Package{}, prefixes: map[*types.Package]string{},
	}
	for _, p := range packages {
		if err := j.add(p); err != nil {
			return "", err
		}
	}
	return ImportBlock(j.imports) + j.code.String(), nil
}

// Import returns an earlier package. The others need not be loaded, since their names stay.
func (j *joiner) Import(importPath string) (*types.Package, error) {
	if p := j.packages[path.Base(importPath)]; p != nil {
		return p, nil
	}
	return nil, errors.ErrUnsupported
}

func (j *joiner) add(p sourcePackage) error {
	names, _ := fs.Glob(p.files, path.Join(p.dir, "*.go")) // the pattern is valid
	var files []*ast.File
	var texts []string
	for _, name := range names {
		data, readErr := fs.ReadFile(p.files, name)
		text := strings.ReplaceAll(string(data), "\r\n", "\n")
		file, err := parser.ParseFile(j.fset, name, text, parser.SkipObjectResolution)
		if err := errors.Join(readErr, err); err != nil {
			return err
		}
		files, texts = append(files, file), append(texts, text)
	}

	// The only errors are about the standard library. The compiler reports a name that they hide.
	info := &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	config := types.Config{Importer: j, Error: func(error) {}}
	checked, _ := config.Check(files[0].Name.Name, j.fset, files, info)
	j.packages[checked.Name()], j.prefixes[checked] = checked, p.prefix

	for i, file := range files {
		j.imports = append(j.imports, slices.DeleteFunc(cells.Imports(file), func(i cells.Import) bool {
			return j.packages[path.Base(i.Path)] != nil
		})...)
		j.write(file, texts[i], info)
	}
	return nil
}

// write adds what follows a file's imports, with the new names.
func (j *joiner) write(file *ast.File, text string, info *types.Info) {
	done := file.Name.End()
	replace := func(from, to token.Pos, with string) {
		j.code.WriteString(text[done-file.FileStart:from-file.FileStart] + with)
		done = to
	}

	for _, d := range file.Decls {
		if d, ok := d.(*ast.GenDecl); ok && d.Tok == token.IMPORT {
			done = d.End()
			continue
		}
		for node := range ast.Preorder(d) {
			name, ok := node.(*ast.Ident)
			if !ok {
				continue
			}
			if p, ok := info.ObjectOf(name).(*types.PkgName); ok && j.packages[p.Name()] == p.Imported() {
				replace(name.Pos(), name.End()+token.Pos(len(".")), "")
			} else if prefix := j.prefixOf(info.ObjectOf(name)); prefix != "" {
				replace(name.Pos(), name.End(), prefix+strings.ToUpper(name.Name[:1])+name.Name[1:])
			}
		}
	}
	replace(file.FileEnd, file.FileEnd, "")
}

// prefixOf returns the prefix for a top-level object, or for a field that is named after one.
func (j *joiner) prefixOf(object types.Object) string {
	if field, ok := object.(*types.Var); ok && field.Embedded() {
		t := field.Type()
		if pointer, ok := t.(*types.Pointer); ok {
			t = pointer.Elem()
		}
		if named, ok := t.(*types.Named); ok {
			object = named.Obj()
		}
	}

	if object == nil || object.Pkg() == nil || object.Pkg().Scope().Lookup(object.Name()) != object {
		return ""
	}
	return j.prefixes[object.Pkg()]
}
