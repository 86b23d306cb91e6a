"""Tests the changes in the directory gonb, in the installed kernel. Run them with: make test-kernel"""

import os
import pathlib
import random
import re
import shutil
import sys
import unittest

import nbformat
from harness_test import HELLO, KernelCase, processes
from install import BUILD, ROOT

COUNTER = "var n int\nfunc next() int { n++; return n }\n"
NAMED = 'type {0}[T any] struct{{}}\nfunc ({0}[T]) String() string {{ return "{0}" }}\n'

# Each group is some cells, and what the last of them prints.
GROUPS = [
    ("%%\nfmt.Printf(`a\n%d\n%%test\n!b\npackage c\n`, 1)", "a\n1\n%test\n!b\npackage c\n"),
    ("/*\n!echo ran\n*/\n! \n%%\npackages := false\npackages = true &&\n!packages\nfmt.Println(packages)", "true\n"),
    ("const (\n\tA, B = iota, iota * 10\n\tC, D\n)", "const B = 7\n%%\nfmt.Println(A, B, C, D)", "0 7 1 10\n"),
    ("const (_ = iota; Red)", "const (_ = iota * 10; Ten)\n%%\nfmt.Println(Red, Ten)", "1 10\n"),
    (COUNTER + "var z = next()\nvar _ = next()", "var a = next()\n%%\nfmt.Println(z, a)", "1 3\n"),
    ("var n = 1\nfunc init() { n++ }\nfunc init() { n *= 5 }", *["func init() { n++ }"] * 2, "%%\nfmt.Println(n)", "12\n"),
    (NAMED.format("A"), NAMED.format("B") + "%%\nfmt.Println(A[int]{}, B[int]{})", "A B\n"),
    (
        'import "encoding/json/v2"\nfunc show() { b, _ := json.Marshal([]int(nil)); fmt.Println(string(b)) }',
        'import "math/rand/v2"\n%%\nshow()\nfmt.Println(rand.IntN(1))',
        "[]\n0\n",
    ),
    ('import _ "crypto/md5"', 'import _ "crypto/sha1"\n%%\nfmt.Println(crypto.MD5.Available())', "true\n"),
    ("var flag = 1", "func flag() int { return 2 }\n%%\nfmt.Println(flag())", "2\n"),
    ('%%\nlog.SetFlags(log.LstdFlags | log.Llongfile)\nlog.Print("x")\nfmt.Println("alive")', "alive\n"),
    ('%%\nfmt.Print(strings.Repeat("€", 100000))', "€" * 100000),
    ("%env A=Zürich", '%%\nfmt.Println(os.Getenv("A"))', "Zürich\n"),
    ('func hello() { fmt.Println("hello") }', "%exec hello", "hello\n"),
    ("!cat; echo no input", "no input\n"),
]
if shutil.which("cc"):
    GROUPS.append((
        '// static int two(void) { return 2; }\nimport "C"\nfunc two() int { return int(C.two()) }',
        '// static int six(void) { return 6; }\nimport "C"\n%%\nfmt.Println(two(), C.six())',
        "2 6\n",
    ))


def text_of(cell, name="stdout"):
    return "".join(output.text for output in cell.outputs if output.get("name") == name)


def errors_of(cell):
    return [output.evalue for output in cell.outputs if output.output_type == "error"]


class QuickTest(KernelCase):
    """The cases that make test runs too. Their cells import only the standard library."""

    def test_tests_run_in_their_order(self):
        self.start()
        out = self.execute("%test\nfunc TestWrite(t *testing.T) {}\nfunc TestRead(t *testing.T) {}")
        self.assertEqual(re.findall(r"RUN +(\w+)", out), ["TestWrite", "TestRead"])

    def test_edited_cell_replaces_its_init(self):
        self.start()
        self.run_cell('func init() { fmt.Print("a") }', "first")
        self.run_cell('func init() { fmt.Print("b") }', "second")
        cell, _ = self.run_cell('func init() { fmt.Print("c") }', "first")
        self.assertEqual(text_of(cell), "cb")

    def test_stack_trace_names_the_cell(self):
        self.start()
        self.execute("var z = []int{\n\t1,\n}")
        self.assertIn("Cell [2] Line 2 ", self.execute("var b = 1\nvar a = z[b]", "error"))

    def test_memory_commands(self):
        self.start()

        def listed():
            return re.findall("<pre>(.*)</pre>", self.execute("%ls", displays=True))

        self.execute('import "math/rand/v2"\nconst c = 1\ntype T int\nvar v T\nfunc (T) M() {}')
        self.assertEqual(listed(), ["rand", "c", "T", "v", "T~M"])
        self.assertEqual(self.execute("%rm rand T~M"), ". removed import rand\n. removed func T~M\n")
        self.assertIn('"rand" not found', self.execute("%rm rand"))
        self.execute("%reset go.mod")
        self.assertEqual(listed(), ["c", "T", "v"])
        self.execute("%reset")
        self.assertEqual(listed(), [])


class ChangesTest(KernelCase):
    def test_cells_run_as_go_does(self):
        self.start()
        saved = []
        for *cells, want in GROUPS:
            for code in ["%reset", *cells]:
                cell, _ = self.run_cell(code, str(len(saved)))
                self.assertEqual(errors_of(cell), [], code)
                saved.append(cell)
            self.assertEqual(text_of(cell), want, code)
        self.assert_generated_test_passes(nbformat.v4.new_notebook(cells=saved), dict(os.environ))

    def test_cell_that_is_no_longer_go_declares_nothing(self):
        self.start()
        self.run_cell('func init() { fmt.Print("a") }', "first")
        self.run_cell("%%bash\ntrue", "first")
        self.assertEqual(text_of(self.run_cell('%%\nfmt.Print("b")', "second")[0]), "b")

    def test_note_is_not_compared(self):
        self.start()
        texts = {"a": "const n = 1", "b": "%%\nfmt.Println(n)", "c": "const n = 2"}
        self.send_cells(**texts)
        saved = {name: self.run_cell(texts[name], name, keeps_displays=True)[0] for name in "abcb"}

        note, printed = saved["b"].outputs
        self.assertRegex(note.data["text/plain"], r"^Note: cell \[3\] below redefines n")
        self.assertEqual(printed.text, "1\n")
        self.assert_generated_test_passes(nbformat.v4.new_notebook(cells=list(saved.values())), dict(os.environ))

    def test_rich_outputs_are_all_shown(self):
        self.start()
        rows = 'import "github.com/janpfeifer/gonb/gonbui"\n%%\nfor range 300 { gonbui.DisplayMarkdown("row;") }\n'
        holder = 'exec.Command("sh", "-c", `exec 3> "$GONB_PIPE"; sleep 605 &`).Run()'
        for code in (rows, rows + holder):
            self.assertEqual(self.execute(code, displays=True).count("row;"), 300, code)

    def test_older_language_version_applies(self):
        self.start()
        cell = "%%\nvar last *int\nfor i := 0; i < 2; i++ { last = &i }\nfmt.Println(*last)"
        self.assertEqual(self.execute(cell), "1\n")
        self.assertEqual(self.execute("!*go mod edit -go=1.21\n" + cell), "2\n")

    def test_module_that_breaks_is_named(self):
        (self.dir / "go.mod").write_text("module example.com/app\n\ngo 1.27\n")
        self.start()
        self.execute(HELLO)
        (self.dir / "go.mod").write_text("bogus\n")
        self.assertIn("Correct its go.mod", errors_of(self.run_cell(HELLO, "a")[0])[0])

    def test_failed_command_does_not_affect_the_next_cell(self):
        self.start()
        self.execute("%test\n%cd absent", "error")
        self.assertEqual(self.execute(HELLO), "3\n")

    def test_interrupt_ends_a_command_and_its_cell(self):
        self.start()
        self.execute("!sleep 601 > /dev/null 2>&1 &")
        child = "sh -c 'echo started; exec sleep 602' | cat"
        saved = []
        for code in (f"!{child}\n!touch went-on\n%%\nos.Create(`went-on`)", f"%%bash\n{child}\ntouch went-on"):
            cell, _ = self.run_cell(code, code, interrupt_at="started")
            self.assertRegex(errors_of(cell)[0], "the command was interrupted")
            saved.append(cell)

        self.assertFalse((self.dir / "went-on").exists())
        self.assertEqual(re.findall(r"sleep 60\d", str(self.kernel_processes())), ["sleep 601"])
        self.assert_generated_test_passes(nbformat.v4.new_notebook(cells=saved), dict(os.environ))

    def test_interrupt_ends_a_programs_children_but_not_its_broker(self):
        self.start()
        code = """import "logbook/engine/lab"\n%%
        lab.StartBroker("kept")
        child := exec.Command("sleep", "602")
        child.Start()
        fmt.Println("started")
        child.Wait()"""
        cell, _ = self.run_cell(code, "a", interrupt_at="started")
        self.assertEqual(errors_of(cell), ["the cell was interrupted"])
        self.assertEqual(text_of(cell, "stderr"), "^C\nsignal: interrupt\n")

        self.assert_exit({pid: args for pid, args in self.kernel_processes().items() if "sleep 602" in args})
        self.assertEqual(self.execute('%%\n_, err := net.Dial("tcp", lab.Broker("kept"))\nfmt.Print(err)'), "<nil>")

    def test_interrupt_ends_a_build(self):
        self.start()
        tool = self.dir / "tool"
        tool.write_text("#!/bin/sh\nexec sleep 603\n")
        tool.chmod(0o755)
        self.client.execute(f"%goflags -toolexec={tool}\nvar lost int")
        started = self.wait_until(lambda: {pid: p[2] for pid, p in processes().items() if p[2] == "sleep 603"})

        self.manager.interrupt_kernel()
        self.assertEqual(self.client.get_shell_msg(timeout=60)["content"]["evalue"], "the build was interrupted")
        self.assert_exit(started)
        self.assertNotIn("lost", self.execute("%ls", displays=True))

    def test_input_box(self):
        self.start()
        read = "var a, b string\nfmt.Scanln(&a)\nfmt.Scanln(&b)\nfmt.Println(a, b)"
        ask = 'import "github.com/janpfeifer/gonb/gonbui"\n%%\ngonbui.RequestInput("name", false)\n'
        self.assertEqual(self.execute(ask + read), " \n", "a client without boxes")

        cell, prompts = self.run_cell(ask + "var a string\nfmt.Scanln(&a)\nfmt.Print(a)", "a", typed=["Ada"])
        self.assertEqual((text_of(cell), len(prompts)), ("Ada", 1))
        cell, prompts = self.run_cell("%%\ntime.Sleep(time.Second)", "b")
        self.assertEqual(prompts, [])
        cell, prompts = self.run_cell("%with_inputs\n!read name; echo $name", "c", typed=["Ada"] * 100)
        self.assertEqual(text_of(cell), "Ada\n")

        if sys.platform == "linux":
            cell, prompts = self.run_cell("%%\n" + read, "d", typed=["é", "b"])
            self.assertEqual((text_of(cell), prompts), ("é b\n", ["", ""]))

    def test_kernel_is_idle_after_jupyterlab_has_connected(self):
        self.start()
        request = self.client.history()
        states = []
        while "idle" not in states:
            message = self.client.get_iopub_msg(timeout=120)
            if message["parent_header"].get("msg_id") == request:
                states.append(message["content"]["execution_state"])
        self.assertEqual(states, ["busy", "idle"])

    def test_completion(self):
        self.start()
        self.execute('import "logbook/engine/lab"\nfunc open() *os.File { return nil }')

        def matches(text):
            reply = self.client.complete(text.replace("‸", ""), text.index("‸"), reply=True, timeout=60)
            return reply["content"]["matches"]

        self.wait_until(lambda: matches("%%\nlab.Depar‸"))  # gopls has none until it has loaded the workspace
        for text, want in {
            "%%\nlab.Depar‸": "Departures",
            "%%\nf := open()\nf.‸": "Name",
            "%%\nf := open()\nf.‸\nopen()": "Name",
            "%%\nb := strings.Builder{}\nprint(b.‸)": "Len",
            '%%\nf := open()\nprint("é€", f.Na‸': "Name",
            "func open() *bytes.Buffer { return nil }\n%%\nopen().Tr‸": "Truncate",
        }.items():
            self.assertEqual(matches(text).count(want), 1, text)
        self.assertIn("Fresh empties", str(self.client.inspect("%%\nlab.Fresh()", 8, reply=True, timeout=60)))

    def test_lesson_is_built_ahead(self):
        lesson = ROOT / "notebooks" / "01-framing-bytes.ipynb"
        self.start(JPY_SESSION_NAME=str(self.dir / lesson.name))
        salt = f"const salt = {random.getrandbits(60)}"
        self.execute(salt)

        def built():
            sources = (BUILD / "cells").glob("*/main*.go")
            return {f.parent for f in sources if salt in f.read_text() and f.with_name("program").exists()}

        ahead = self.wait_until(lambda: len(built()) == 4 and built())
        self.assertFalse((self.dir / "lab").exists(), "a cell has run")

        # The reader's run of the first cell finds its program, and adds one more to those ahead.
        self.execute(next(c for c in nbformat.read(lesson, as_version=4).cells if c.cell_type == "code").source)
        self.assertEqual(len(self.wait_until(lambda: built() - ahead)), 1)

    def test_build_ahead_ends_with_the_kernel(self):
        tool = self.dir / "tool"
        tool.write_text("#!/bin/sh\nexec sleep 604\n")
        tool.chmod(0o755)
        for is_killed in (False, True):
            self.start(JPY_SESSION_NAME="01-framing-bytes.ipynb", GOFLAGS=f"-toolexec={tool}", TMPDIR=str(self.dir))
            directory = pathlib.Path(self.execute("!printf %s $GONB_TMP_DIR"))
            started = self.wait_until(lambda: {pid: p[2] for pid, p in processes().items() if p[2] == "sleep 604"})

            self.manager.shutdown_kernel(now=is_killed)
            self.assert_exit(started)
            self.assertEqual(directory.exists(), is_killed)


if __name__ == "__main__":
    unittest.main()
