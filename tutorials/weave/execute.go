package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"logbook/internal/notebook/ipynb"
	"logbook/internal/testcache"
	"logbook/tutorials/weave/cell"
)

// execute runs a notebook in the kernel and checks each cell's output against the source and the tracked notebook.
// Without -check, it stores the outputs.
func (o *options) execute(l *lesson) error {
	committed, err := o.readNotebook(l.name)
	if err != nil {
		return err
	}
	results, err := o.runCells(l, committed)
	if err != nil || o.check {
		return err
	}
	if o.accept {
		if l, err = o.acceptOutputs(l, results); err != nil {
			return err
		}
	}
	if l, err = o.writeSamples(l, results); err != nil {
		return err
	}
	if l, err = o.writeSolved(l, results); err != nil {
		return err
	}
	if l, err = o.updateTime(l); err != nil { // outputs count toward the time
		return err
	}
	if l, err = o.updateFolds(l); err != nil {
		return err
	}
	for i, c := range committed.Cells {
		if r, ok := results[c.ID]; ok {
			committed.Cells[i].Outputs = r.Outputs
		}
	}
	return o.weave(l, committed)
}

// runCells executes a lesson in the kernel, checks each cell's output, and returns the cells by id.
func (o *options) runCells(l *lesson, committed *ipynb.Notebook) (map[string]ipynb.Cell, error) {
	start := time.Now()
	ran, err := o.runNBClient(l)
	if err != nil {
		return nil, err
	}
	fmt.Printf("executed %s in %.1fs\n", o.notebookFile(l.name), time.Since(start).Seconds())
	results := map[string]ipynb.Cell{}
	for _, c := range ran.Cells {
		if c.Type == "code" {
			c.Outputs = normalize(c.Outputs)
			results[c.ID] = c
		}
	}
	for _, c := range l.cells() {
		r := results[fmt.Sprintf("cell-%02d", c.number)]
		if err := o.checkCell(l, c, r, committed); err != nil {
			return nil, err
		}
	}
	return results, nil
}

func (o *options) checkCell(l *lesson, c codeCell, r ipynb.Cell, committed *ipynb.Notebook) error {
	for _, out := range r.Outputs {
		if out.Type == "error" {
			return fmt.Errorf("%s:%d: cell failed in the kernel: %s\n%s", l.file, c.line, out.ErrorText, textOf(r.Outputs))
		}
	}
	got := textOf(r.Outputs)
	if c.isTest() {
		switch {
		case strings.Contains(got, "no tests to run"), !strings.Contains(got, "PASS"):
			return fmt.Errorf("%s:%d: the %%test cell ran no test that passed:\n%s", l.file, c.line, got)
		case !o.check:
			return nil
		}
		for _, old := range committed.Cells {
			if old.ID == r.ID && normalizeTest(textOf(old.Outputs)) != normalizeTest(got) {
				return fmt.Errorf("%s:%d: the %%test cell's output differs from the tracked notebook; run make weave:\n%s", l.file, c.line, got)
			}
		}
		return nil
	}
	if diff := cell.Diff(c.want, got); diff != "" && !o.accept {
		return l.outputError(c.line, diff, got)
	}
	return nil
}

func (l *lesson) outputError(line int, diff, got string) error {
	return fmt.Errorf("%s:%d: unexpected cell output in the kernel: %s\n--- got:\n%s\n"+
		"--- if the new output is right, run: go run ./tutorials/weave -run -accept %s",
		l.file, line, diff, got, l.name)
}

// acceptOutputs replaces the expected outputs in the source with the actual ones.
func (o *options) acceptOutputs(l *lesson, results map[string]ipynb.Cell) (*lesson, error) {
	var b strings.Builder
	data, err := os.ReadFile(filepath.Join(o.root, l.file))
	if err != nil {
		return nil, err
	}
	lines := strings.SplitAfter(string(data), "\n")
	at := 0 // lines copied
	for _, c := range l.cells() {
		end := c.line - 1 + strings.Count(c.text, "\n") + 1 // the closing fence
		for ; at <= end; at++ {
			b.WriteString(lines[at])
		}
		got := textOf(results[fmt.Sprintf("cell-%02d", c.number)].Outputs)
		if c.isTest() || matches(c.want, got) {
			continue
		}
		if c.wantLine > 0 {
			at = c.wantLine // the closing fence of an empty block
			if c.want != "" {
				at += strings.Count(c.want, "\n") + 1
			}
		}
		if got != "" {
			fmt.Fprintf(&b, "\n%soutput\n%s\n%s\n", fence, got, fence)
		}
	}
	for ; at < len(lines); at++ {
		b.WriteString(lines[at])
	}
	if err := o.write(l.file, []byte(b.String())); err != nil {
		return nil, err
	}
	return readLesson(o.root, l.name)
}

// runNBClient executes a lesson with nbclient and returns the executed notebook.
func (o *options) runNBClient(l *lesson) (*ipynb.Notebook, error) {
	source := l.weaveNotebook(nil)
	if !o.check && !o.test { // checking the solved cells is left to the generated test
		if err := l.appendSolved(source); err != nil {
			return nil, err
		}
	}
	return o.runNotebook(l, source)
}

// runNotebook executes a lesson's notebook, and returns it with the new outputs.
func (o *options) runNotebook(l *lesson, source *ipynb.Notebook) (*ipynb.Notebook, error) {
	book, err := source.Encode()
	if err != nil {
		return nil, err
	}
	data, declared, err := o.runKernel(l.name, filepath.Join(o.root, "notebooks"), book)
	if err != nil {
		return nil, err
	}
	l.declared = declared
	return ipynb.Parse(data)
}

// runKernel executes the text of a notebook in dir, and returns it with the new outputs, and the
// inputs that its cells have declared.
func (o *options) runKernel(name, dir string, book []byte) ([]byte, []testcache.Input, error) {
	tmp, err := os.CreateTemp("", "logbook-*.ipynb")
	if err != nil {
		return nil, nil, err
	}
	tmp.Close()
	defer os.Remove(tmp.Name())
	if err := os.WriteFile(tmp.Name(), book, 0o600); err != nil {
		return nil, nil, err
	}
	build := filepath.Join(o.root, ".build")
	python := filepath.Join(build, "venv", "bin", "python")
	if _, err := os.Stat(python); err != nil {
		python = "python3"
	}
	cmd := exec.Command(python, filepath.Join(o.root, "notebooks", "kernel", "execute.py"), tmp.Name(), tmp.Name())
	if o.stock {
		cmd.Args = append(cmd.Args, "--stock")
	}
	cmd.Dir = dir
	scratch, err := os.MkdirTemp("", "logbook-lesson-")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(scratch)
	cmd.Env = append(os.Environ(),
		"JUPYTER_PATH="+filepath.Join(build, "jupyter"),
		"JUPYTER_DATA_DIR="+filepath.Join(build, "jupyter", "data"),
		"JUPYTER_CONFIG_DIR="+filepath.Join(build, "jupyter", "config"),
		"JUPYTER_RUNTIME_DIR="+filepath.Join(build, "jupyter", "runtime"),
		"IPYTHONDIR="+filepath.Join(build, "jupyter", "ipython"),
		"PYTHONDONTWRITEBYTECODE=", // allow bytecode caching, since pip did not precompile Jupyter's modules
		"LOGBOOK_LAB="+scratch)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	declared, err := testcache.Run(cmd)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: executing failed: %v\n%s\n(run: make tools, which builds the kernel and installs nbclient)", o.notebookFile(name), err, &out)
	}
	data, err := os.ReadFile(tmp.Name())
	if err != nil {
		return nil, nil, err
	}
	// The scratch directory differs between runs, so keep its name out of the stored outputs.
	return bytes.ReplaceAll(data, []byte(scratch), []byte("…")), declared, nil
}
