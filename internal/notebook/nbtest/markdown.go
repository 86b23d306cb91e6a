package nbtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"

	"logbook/internal/notebook/cells"
	"logbook/internal/notebook/nbtest/runner"
)

// markdownPrinter takes gonbui.DisplayMarkdown only so that its import stays in use.
var markdownPrinter = `
func notebookPrintMarkdown(func(string)) func(string) {
	return func(text string) {
		if notebookOS.Getenv(` + strconv.Quote(runner.MarkdownEnv) + `) != "" {
			notebookOS.Stdout.WriteString(text + "\n")
		}
	}
}
`

// printMarkdown returns the imports and declarations of a file, with gonbui.DisplayMarkdown
// replaced by a function that prints its text. Outside a notebook, the original does nothing.
func printMarkdown(imports []cells.Import, code string) string {
	i := slices.IndexFunc(imports, func(i cells.Import) bool { return i.Path == gonbui })
	if i < 0 {
		return ImportBlock(imports) + code
	}

	const header = "package main\n"
	file, err := parser.ParseFile(token.NewFileSet(), "", header+code, parser.SkipObjectResolution)
	if err != nil {
		return ImportBlock(imports) + code // the caller reports it
	}

	var uses []*ast.SelectorExpr
	for node := range ast.Preorder(file) {
		if s, ok := node.(*ast.SelectorExpr); ok && s.Sel.Name == "DisplayMarkdown" {
			if name, ok := s.X.(*ast.Ident); ok && name.Name == imports[i].Identifier() {
				uses = append(uses, s)
			}
		}
	}
	if uses == nil {
		return ImportBlock(imports) + code
	}

	offset := func(p token.Pos) int { return int(p-file.FileStart) - len(header) }
	for _, s := range slices.Backward(uses) {
		start, end := offset(s.Pos()), offset(s.End())
		code = code[:start] + "notebookPrintMarkdown(" + code[start:end] + ")" + code[end:]
	}
	imports = append(slices.Clone(imports), cells.Import{Name: "notebookOS", Path: "os"})
	return ImportBlock(imports) + code + markdownPrinter
}
