package main

import (
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"logbook/internal/notebook/ipynb"
	"logbook/internal/testcache"
)

// kernelInputs are what runs the cells of every lesson, and what compares their outputs.
var kernelInputs = []testcache.Input{
	{Name: ".build/bin/logbook-kernel"},
	{Name: ".build/bin/goimports"},
	{Name: ".build/venv/.stamp"},
	{Name: "notebooks/kernel"},
	{Name: "tools/foreign-workspace"},
	{Name: "tutorials/weave"},
	{Name: "./internal/notebook/ipynb", IsPackage: true},
}

// testLesson executes a lesson in the kernel, unless it has passed there with the same inputs.
func (o *options) testLesson(l *lesson) error {
	stamp := o.stamp(l)
	if stamp.IsCurrent() {
		fmt.Printf("executed %s (cached)\n", o.notebookFile(l.name))
		return nil
	}

	began := time.Now()
	if _, err := o.runCells(l, &ipynb.Notebook{}); err != nil {
		return err
	}

	inputs, err := l.importedPackages()
	if err != nil {
		return err
	}
	inputs = append(append(inputs, kernelInputs...), l.declared...)
	files, err := testcache.Files(o.root, inputs...)
	if err != nil {
		return err
	}
	return stamp.Save(files, began)
}

// stamp returns the record of a lesson's last pass. A change of its prose leaves that valid.
func (o *options) stamp(l *lesson) testcache.Stamp {
	key := fmt.Sprintln(runtime.Version(), os.Getenv("GOFLAGS"), o.stock)
	for _, c := range l.cells() {
		key += fmt.Sprintf("%q %q\n", c.text, c.want)
	}
	return testcache.Stamp{File: filepath.Join(o.root, ".build", "passed", l.name), Key: key}
}

// importedPackages returns what the lesson's test imports, which includes what its cells import.
func (l *lesson) importedPackages() ([]testcache.Input, error) {
	test, err := l.tangle()
	if err != nil {
		return nil, err
	}
	file, err := parser.ParseFile(token.NewFileSet(), l.file, test, parser.ImportsOnly)
	if err != nil {
		return nil, err
	}

	var inputs []testcache.Input
	for _, spec := range file.Imports {
		name := strings.Trim(spec.Path.Value, `"`)
		inputs = append(inputs, testcache.Input{Name: name, IsPackage: true})
	}
	return inputs, nil
}
