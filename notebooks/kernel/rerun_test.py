"""Tests make rerun with the installed kernel. Run them with: make test-kernel"""

import os
import pathlib
import signal
import subprocess
import tempfile
import unittest

import nbformat
from install import ROOT
from harness_test import processes


def snapshot(folder):
    return {file: (file.read_bytes(), file.stat().st_mtime_ns) for file in folder.rglob("*") if file.is_file()}


class RerunTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name).resolve()
        self.dir = self.top / "my $course's (notes)"
        self.dir.mkdir()
        self.env = {**os.environ, "PWD": str(self.dir), "MAKEFLAGS": "", "GOWORK": ""}
        self.make = ["make", "-s", "-C", ROOT, "rerun", "DIR=."]

        (self.dir / "go.mod").write_text("module example.com/app\n\ngo 1.27\n")
        self.set_answer(1)

    def set_answer(self, answer):
        (self.dir / "app.go").write_text(f"package app\n\nfunc Answer() int {{ return {answer} }}\n")

    def write(self, *cells):
        cells = [nbformat.v4.new_code_cell(cell) if isinstance(cell, str) else cell for cell in cells]
        nbformat.write(nbformat.v4.new_notebook(cells=cells), self.dir / "n.ipynb")

    def outputs(self):
        notebook = nbformat.read(self.dir / "n.ipynb", as_version=4)
        nbformat.validate(notebook)
        return ["".join(output.get("text", "") for output in cell.outputs) for cell in notebook.cells]

    def run_command(self, *command, ok=True):
        done = subprocess.run(command, cwd=self.dir, env=self.env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertEqual(done.returncode == 0, ok, done.stdout)
        return done.stdout

    def generate_test(self, *flags):
        self.run_command(ROOT / "tools" / "bin" / "logbook", "notebook", "test", *flags, "n.ipynb")

    def test_from_red_to_green(self):
        self.write(
            'import "example.com/app"\n%%\nfmt.Println(app.Answer())',
            "%%\nlog.Print(time.Now().UnixNano()) // test: ignore pattern \\d{10,}",
            "%test\nfunc TestSmall(t *testing.T) { if app.Answer() > 9 { t.Fatal(`too large`) } }",
        )
        self.assertIn("n.ipynb: cells 1, 2, 3 changed", self.run_command(*self.make))
        self.assertEqual(sorted(os.listdir(self.dir)), ["app.go", "go.mod", "n.ipynb"])
        self.generate_test()

        before = snapshot(self.dir)
        self.assertIn("n.ipynb: unchanged", self.run_command(*self.make))
        self.assertEqual(snapshot(self.dir), before)

        self.set_answer(2)
        self.assertIn("make rerun", self.run_command("go", "test", "./...", ok=False))
        self.assertIn("n.ipynb: cell 1 changed", self.run_command(*self.make))
        self.assertEqual(self.outputs()[0], "2\n")
        self.run_command("go", "test", "./...")

        self.set_answer(10)
        before = snapshot(self.dir)
        self.assertRegex(self.run_command(*self.make, ok=False), r"(?s)cell 3: it failed.*too large")
        self.assertEqual(snapshot(self.dir), before)

    def test_solved_test_stays_solved(self):
        self.run_command("go", "mod", "edit", "-require=logbook@v0.0.0", f"-replace=logbook={ROOT}")
        self.write('import "logbook/engine/lab"\n%%\nlab.Grade(func() error { panic(lab.YourTurn("begin")) })')
        self.generate_test("--solved")
        self.run_command("go", "mod", "tidy")
        self.assertIn("cell 1 changed", self.run_command(*self.make))
        self.assertIn("not started", self.run_command("go", "test", "./...", ok=False).lower())

    def test_skipped_cells(self):
        def saved(source, *tags):
            outputs = [nbformat.v4.new_output("stream", name="stdout", text="saved")]
            return nbformat.v4.new_code_cell(source, outputs=outputs, execution_count=1, metadata={"tags": list(tags)})

        self.write(
            saved('!touch ran\n%env WORD=kept\nvar word = os.Getenv("WORD")\n%%\nos.Create("ran")', "skip-test"),
            saved('var word = "lost"', "skip-execution"),
            saved("%%\nfmt.Scanln()"),
            saved('import "github.com/janpfeifer/gonb/gonbui/widgets"\n%%\n<-widgets.Button("Go").Done().Listen().C'),
            saved("%%\nfmt.Println(word)"),
            saved('// test: skip\nvar file, _ = os.Create("ran")'),
        )
        self.assertIn("n.ipynb: cell 5 changed", self.run_command(*self.make))
        self.assertEqual(self.outputs(), ["saved"] * 4 + ["kept\n", "saved"])
        self.assertFalse((self.dir / "ran").exists())

    def test_kernel_dies(self):
        self.write("!echo 1", "!kill -KILL $PPID")
        before = snapshot(self.dir)
        self.env["TMPDIR"] = str(self.top)  # for what the kernel leaves
        self.assertIn("cell 2: the kernel died", self.run_command(*self.make, ok=False))
        self.assertEqual(snapshot(self.dir), before)

    def test_interrupt(self):
        os.mkfifo(self.top / "started")
        self.write("!echo 1", '%%\nos.WriteFile("../started", fmt.Append(nil, os.Getpid()), 0)\ntime.Sleep(time.Hour)')
        self.generate_test()
        before = snapshot(self.dir)

        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGKILL):
            with subprocess.Popen(self.make, cwd=self.dir, env=self.env, stderr=subprocess.PIPE, start_new_session=True) as make:
                cell = int((self.top / "started").read_text())
                os.killpg(make.pid, number)
                make.communicate(timeout=60)  # until every process has closed the pipe
            self.assertNotEqual(make.returncode, 0)
            self.assertEqual(snapshot(self.dir), before)
            self.assertNotIn(cell, processes())
