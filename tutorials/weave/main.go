package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"logbook/internal/notebook/ipynb"
	"logbook/tutorials/internal/course"
)

func main() {
	var o options
	flag.BoolVar(&o.check, "check", false, "fail if a generated file is stale; write nothing")
	flag.BoolVar(&o.run, "run", false, "execute the notebooks in the real kernel")
	flag.BoolVar(&o.test, "test", false, "execute the sources as notebooks in the real kernel; neither read nor write the tracked notebooks")
	flag.BoolVar(&o.accept, "accept", false, "with -run: update the expected outputs in the sources")
	flag.BoolVar(&o.fromNotebook, "from-notebook", false, "write the sources from the notebooks")
	flag.BoolVar(&o.terms, "terms", false, "link the first use of each glossary term in the sources")
	flag.BoolVar(&o.sizes, "prose", false, "list the size of each lesson; write nothing")
	flag.BoolVar(&o.stock, "stock", false, "with -check -run, or -test: execute in an unchanged GoNB")
	flag.BoolVar(&o.pastes, "paste", false, "paste each solution in the real kernel, and run the cells below it; write nothing")
	flag.BoolVar(&o.tries, "try", false, "run the cells of a reader's Markdown FILE, up to CELL if that follows; write nothing")
	flag.Parse()
	if err := o.main(flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "weave:", err)
		os.Exit(1)
	}
}

type options struct {
	root                             string
	check, run, accept, fromNotebook bool
	terms, sizes, test, stock        bool
	pastes, tries                    bool
}

func (o *options) main(names []string) error {
	var err error
	if o.root, err = projectRoot(); err != nil {
		return err
	}
	if o.tries {
		return o.try(names)
	}
	o.test = o.test || o.pastes // it does not read or write the tracked notebooks either
	lessons, err := o.selectLessons(names)
	if err != nil {
		return err
	}
	selected := func(name string) bool { return len(names) == 0 || slices.Contains(names, name) }
	if o.sizes {
		for _, name := range lessons {
			if err := o.printSize(name); err != nil {
				return err
			}
		}
		return nil
	}
	if o.terms {
		terms, err := readGlossary(o.root)
		for _, name := range lessons {
			if err == nil {
				err = o.linkTerms(name, terms)
			}
		}
		if err != nil {
			return err
		}
	}
	var problems []error
	if !o.fromNotebook && !o.test {
		problems = append(problems, o.weaveContents(o.run && selected(contentsName)))
	}
	var group sync.WaitGroup
	results := make([]error, len(lessons))
	slots := make(chan struct{}, o.parallelism())
	// Later lessons take longer. Starting with them keeps every slot busy until the end.
	for i, name := range slices.Backward(lessons) {
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			results[i] = o.processLesson(name)
		})
	}
	group.Wait()
	problems = append(problems, results...)
	for _, name := range course.Starters {
		if o.run && selected(name) {
			problems = append(problems, o.checkStarter(name))
		}
	}
	if !o.fromNotebook && !o.test {
		problems = append(problems, checkListed(lessons))
	}
	return errors.Join(problems...)
}

// parallelism returns the number of lessons to process concurrently. A kernel is idle for part of the time. A run that
// stores its outputs uses fewer kernels, because some outputs are timings.
func (o *options) parallelism() int {
	if o.test {
		return 3
	}
	return 2
}

// projectRoot returns the nearest ancestor of the working directory that contains go.mod and this tool.
func projectRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		_, modErr := os.Stat(filepath.Join(dir, "go.mod"))
		_, toolErr := os.Stat(filepath.Join(dir, "tutorials", "weave"))
		if modErr == nil && toolErr == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", fmt.Errorf("not inside the logbook project: no go.mod with tutorials/weave in any parent directory")
		}
		dir = parent
	}
}

func (o *options) notebookFile(name string) string {
	return filepath.Join("notebooks", name+".ipynb")
}

func (o *options) processLesson(name string) error {
	l, err := readLesson(o.root, name)
	if o.fromNotebook && errors.Is(err, fs.ErrNotExist) { // a new lesson
		l = &lesson{name: name, file: sourceFile(name)}
	} else if err != nil {
		return err
	}
	if !o.fromNotebook {
		if l, err = o.updateQuotes(l); err != nil {
			return err
		}
		if l, err = o.updateTime(l); err != nil {
			return err
		}
		if l, err = o.updateFolds(l); err != nil {
			return err
		}
	}
	if o.pastes {
		return o.paste(l)
	}
	if o.test {
		return o.testLesson(l)
	}
	old, err := o.readNotebook(name)
	if err != nil {
		return err
	}
	if o.fromNotebook {
		if old == nil {
			return fmt.Errorf("%s: there is no notebook", o.notebookFile(name))
		}
		if err := o.write(l.file, []byte(unweave(old, l))); err != nil {
			return err
		}
		old.UpdateDigest() // the source has the edits now, so weaving may overwrite the notebook
		book, err := old.Encode()
		if err != nil {
			return err
		}
		return o.write(o.notebookFile(name), book)
	}
	if err := o.weave(l, old); err != nil || !o.run {
		return err
	}
	return o.execute(l)
}

// weave generates a lesson's notebook and Go files. With -check, it verifies them instead.
func (o *options) weave(l *lesson, old *ipynb.Notebook) error {
	files, err := l.goFiles()
	if err != nil {
		return err
	}
	n := l.weaveNotebook(old)
	if err := o.linkSections(l, n); err != nil {
		return err
	}
	book, err := n.Encode()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if o.check {
			err = o.compare(l, name, files[name])
		} else {
			err = o.write(name, files[name])
		}
		if err != nil {
			return err
		}
	}
	if !o.check {
		return o.writeNotebook(l.name, book)
	}
	if err := o.compareCells(l, old, n); err != nil {
		return err
	}
	return o.compare(l, o.notebookFile(l.name), book)
}

// goFiles returns the lesson's test and the files of its exercise, by their paths from the root.
func (l *lesson) goFiles() (map[string][]byte, error) {
	test, err := l.tangle()
	if err != nil {
		return nil, err
	}
	exercise, err := l.exerciseFiles()

	files := map[string][]byte{filepath.Join("tutorials", l.name, "lesson_test.go"): test}
	maps.Copy(files, exercise)
	return files, err
}

func (o *options) compare(l *lesson, file string, want []byte) error {
	got, err := os.ReadFile(filepath.Join(o.root, file))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s:1: %s has not been generated; run: make weave", l.file, file)
	}
	if err != nil {
		return err
	}
	if !bytes.Equal(got, want) {
		return fmt.Errorf("%s:1: %s is stale; run: make weave (or, to keep an edit of the notebook, make unweave)", l.file, file)
	}
	return nil
}

// compareCells reports the source line of the first cell that differs in the tracked notebook.
func (o *options) compareCells(l *lesson, old, want *ipynb.Notebook) error {
	if old == nil {
		return nil // o.compare reports the missing file
	}
	code := l.cells()
	i := 0
	for j, c := range want.Cells {
		if c.Type != "code" {
			continue
		}
		line := code[i].line
		i++
		if j >= len(old.Cells) || old.Cells[j].Source != c.Source {
			return fmt.Errorf("%s:%d: %s is stale from this cell on; run: make weave (or, to keep an edit of the notebook, make unweave)",
				l.file, line, o.notebookFile(l.name))
		}
	}
	for _, c := range code {
		for _, nc := range old.Cells {
			if nc.Type != "code" || string(nc.Source) != c.text || c.isTest() {
				continue
			}
			if got := textOf(nc.Outputs); !matches(c.want, got) {
				return fmt.Errorf("%s:%d: this cell's output in the tracked notebook differs from the source; run: make weave", l.file, c.line)
			}
		}
	}
	return nil
}

func (o *options) readNotebook(name string) (*ipynb.Notebook, error) {
	data, err := os.ReadFile(filepath.Join(o.root, o.notebookFile(name)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	n, err := ipynb.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.notebookFile(name), err)
	}
	return n, nil
}

// writeNotebook writes a tracked notebook, unless that would overwrite edits made in Jupyter.
func (o *options) writeNotebook(name string, book []byte) error {
	file := o.notebookFile(name)
	if old, err := os.ReadFile(filepath.Join(o.root, file)); err == nil && ipynb.Edited(old) && !ipynb.SameCells(old, book) {
		return fmt.Errorf("%s has edits that weaving would overwrite; move it to the folder mine to keep them, or run make unweave to change the lesson", file)
	}
	return o.write(file, book)
}

func (o *options) write(file string, data []byte) error {
	path := filepath.Join(o.root, file)
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, data) {
		return nil
	}
	fmt.Println("writing", file)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o644)
}
