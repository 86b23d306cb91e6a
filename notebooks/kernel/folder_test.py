"""Tests how DIR gets through make. Run them with: make test-kernel"""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from install import HERE, ROOT

ODD_NAMES = ["a b", "it's", 'a"b', "$HOME", "$(error expanded)", "$(", "`false`", "a;b&c|d", "#1", "50%", "a=b", "a:b", "*", "[a]", "a\\b", "-n", "é ", "a\nb"]


class FolderTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name).resolve()
        self.script = self.dir / "show.py"
        self.script.write_text(f"import sys\nsys.path[0] = {str(HERE)!r}\nimport folder\nprint(folder.named_path(), end='')\n")

    def named(self, *args, target="rerun", status=0, **variables):
        """Return the path that make, called from self.dir, gives the target's script, or the error."""
        env = {**os.environ, "PWD": str(self.dir), "MAKEFLAGS": "", **variables}
        command = ["make", "-s", "-C", ROOT, target, f"PYTHON3='{sys.executable}' '{self.script}'", *args]
        done = subprocess.run(command, cwd=self.dir, env=env, capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr if status else done.stdout

    def test_odd_names(self):
        for name in ODD_NAMES:
            (self.dir / name).mkdir()
            self.assertEqual(self.named(f"DIR={name}"), str(self.dir / name))
            self.assertEqual(self.named(f"DIR={self.dir / name}/", target="notebook"), str(self.dir / name))

    def test_relative_paths(self):
        (self.dir / "docs").mkdir()
        for given, want in {
            ".": self.dir,
            "./...": self.dir / "...",
            "docs/../show.py": self.script,
            "docs": self.dir / "docs",
            "notebooks": ROOT / "notebooks",
        }.items():
            self.assertEqual(self.named(f"DIR={given}"), str(want))
        self.assertEqual(self.named("DIR=~/docs", HOME=str(self.dir)), str(self.dir / "docs"))

    def test_missing_path(self):
        self.assertIn(f"there is no folder or file {self.dir}/absent", self.named("DIR=absent", status=2))
        self.assertIn("DIR is empty", self.named("DIR=", status=2))
        self.assertEqual(self.named(DIR=str(self.dir)), "None")
