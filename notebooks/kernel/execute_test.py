"""Tests execute.py with the installed kernel. Run them with: make test-kernel"""

import os
import pathlib
import runpy
import socket
import sys
import tempfile
import unittest
from unittest import mock

import nbformat

SCRIPT = str(pathlib.Path(__file__).with_name("execute.py"))
LIST_SOCKETS = '!find "$TMPDIR"/logbook-* -type s'
LIST_PRIVATE = '!find "$TMPDIR"/logbook-* -type d -perm 700'


class ExecuteTest(unittest.TestCase):
    def make_tmpdir(self, size, name=""):
        """Create a directory whose path has size bytes."""
        parent = tempfile.TemporaryDirectory(dir="/tmp")  # the default may be too long
        self.addCleanup(parent.cleanup)

        path = os.fsencode(os.path.join(parent.name, name)).ljust(size, b"x")
        os.mkdir(path)
        return pathlib.Path(os.fsdecode(path))

    def execute(self, tmpdir):
        """Run a notebook, and return the Unix sockets that its kernel had."""
        file = str(tmpdir / "n.ipynb")
        cells = ["%%\nfmt.Println(6 * 7)", LIST_PRIVATE, LIST_SOCKETS]
        notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(c) for c in cells])
        notebook.metadata.kernelspec = {"name": "logbook", "display_name": "Go"}
        nbformat.write(notebook, file)

        with (
            mock.patch.dict(os.environ, TMPDIR=str(tmpdir)),
            mock.patch.object(tempfile, "tempdir", None),
            mock.patch.object(sys, "argv", [SCRIPT, file, file]),
        ):
            runpy.run_path(SCRIPT)

        answer, private, sockets = (
            "".join(output.text for output in cell.outputs).splitlines()
            for cell in nbformat.read(file, as_version=4).cells
        )
        self.assertEqual(answer, ["42"])
        for path in sockets:
            self.assertIn(os.path.dirname(path), private)
        self.assertEqual(list(tmpdir.glob("logbook-*")), [])
        return sockets

    def test_longest_socket_path(self):
        sockets = self.execute(self.make_tmpdir(80, "my é"))
        self.assertEqual([len(path.encode()) for path in sockets], [103] * 5)

    def test_tcp_if_the_path_is_too_long(self):
        for size in (81, 120):
            with self.subTest(size):
                self.assertEqual(self.execute(self.make_tmpdir(size, "my é")), [])

    def test_tcp_if_the_file_system_refuses_sockets(self):
        bind = socket.socket.bind

        def refuse_unix(sock, address):
            if sock.family == socket.AF_UNIX:
                raise PermissionError(address)
            bind(sock, address)

        with mock.patch.object(socket.socket, "bind", refuse_unix):
            self.assertEqual(self.execute(self.make_tmpdir(40)), [])


if __name__ == "__main__":
    unittest.main()
