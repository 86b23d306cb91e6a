"""Tests of the installation. Run them with: make test-kernel"""

import contextlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import install


class InstallTest(unittest.TestCase):
    def test_environment_is_rebuilt_after_python_moves(self):
        with tempfile.TemporaryDirectory() as directory:
            venv, requirements = pathlib.Path(directory, "a venv"), pathlib.Path(directory, "requirements.txt")
            requirements.touch()
            python = venv / "bin" / "python"

            def create(part):
                env = {**os.environ, "PYTHON": sys.executable, "PIP_USER": "1", "PIP_REQUIRE_VIRTUALENV": "true"}
                subprocess.run([install.ROOT / "tools" / "venv", venv, requirements], env=env, check=True, capture_output=True)

            with mock.patch.object(install, "PYTHON", python):
                part = install.PythonPart("test", str(venv / ".stamp"), [requirements], create)
                part.run()
                self.assertTrue(part.done(), part.error)
                python.unlink()
                python.symlink_to(venv / "removed")
                self.assertFalse(part.done())
                part.run()
                self.assertTrue(part.done(), part.error)
                subprocess.run([python, "--version"], check=True, capture_output=True)

    def test_environment_can_replace_itself(self):
        with tempfile.TemporaryDirectory() as directory:
            root = pathlib.Path(directory)
            (root / "notebooks").mkdir()
            (root / "notebooks" / "requirements.txt").touch()
            (root / "tools").symlink_to(install.ROOT / "tools")
            python = root / "venv" / "bin" / "python"
            subprocess.run([sys.executable, "-m", "venv", "--without-pip", root / "venv"], check=True)

            script = (
                "import install, pathlib, sys; install.ROOT = install.BUILD = pathlib.Path(sys.argv[1]);"
                "install.install_jupyter(install.Part('test', 'stamp', [], print))"
            )
            subprocess.run([python, "-c", script, root], cwd=install.HERE, check=True)
            subprocess.run([python, "-m", "pip", "--version"], check=True, capture_output=True)

    def test_tools_are_rebuilt_for_another_go(self):
        with tempfile.TemporaryDirectory() as directory:
            part = install.GoPart("test", f"{directory}/stamp", [], lambda part: None)
            part.run()
            self.assertTrue(part.done(), part.error)
            with mock.patch.object(part, "command", return_value="go1.99.0\n"):
                self.assertFalse(part.done())


class RegisterTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name).resolve()
        self.spec = self.dir / "my data" / "kernels" / "logbook"
        # A checkout whose kernel prints its arguments and the go command that it would use.
        self.root = self.dir / "a $checkout's copy"
        for file in (self.root / "notebooks/kernel/kernel", self.root / ".build/bin/goimports", self.dir / "go bin/go"):
            file.parent.mkdir(parents=True)
            file.write_text('#!/bin/sh\necho "$0" "$@"\necho "$PATH"\n')
            file.chmod(0o755)

    def register(self):
        variables = {"JUPYTER_DATA_DIR": str(self.dir / "my data"), "PATH": f"{self.dir / 'go bin'}:{os.defpath}"}
        with mock.patch.dict(os.environ, variables), mock.patch.object(install, "ROOT", self.root), contextlib.redirect_stdout(io.StringIO()):
            install.register_for_user()

    def launch(self, spec):
        argv = json.loads((spec / "kernel.json").read_text())["argv"]
        command = [word.replace("{resource_dir}", str(spec)) for word in argv]
        return subprocess.run(command, env={"PATH": os.defpath}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout

    def test_registered_kernel_finds_the_checkout_and_go(self):
        self.register()
        self.assertEqual(self.launch(self.spec), f"{self.root}/notebooks/kernel/kernel --kernel {{connection_file}}\n{os.defpath}:{self.dir}/go bin\n")
        shutil.rmtree(self.root / ".build")
        self.assertIn("make install-kernel", self.launch(self.spec))

    def test_jupyterlab_finds_the_registered_extension(self):
        self.register()
        env = {**os.environ, "JUPYTER_DATA_DIR": str(self.dir / "my data"), "JUPYTER_PATH": ""}
        listed = subprocess.run([sys.executable, "-m", "jupyterlab.labextensions", "list"], env=env, capture_output=True, text=True)
        self.assertRegex(listed.stderr, r"logbook-kernel v1\.0\.0 .*enabled.* .*OK")

    def test_spec_works_if_it_is_copied_or_the_checkout_moves(self):
        own = pathlib.Path(".build/jupyter/kernels/logbook")
        with mock.patch.object(install, "ROOT", self.root):
            install.write_spec(self.root / own, "{resource_dir}/kernel")
        shutil.copytree(self.root / own, self.spec)
        self.assertIn(f"{self.root}/notebooks/kernel/kernel --kernel", self.launch(self.spec))
        moved = self.root.rename(self.dir / "moved")
        self.assertIn(f"{moved}/notebooks/kernel/kernel --kernel", self.launch(moved / own))

    def test_link_to_another_checkout_is_replaced(self):
        other = self.dir / "other"
        install.write_spec(other, "{resource_dir}/kernel")
        before = (other / "paths").read_text()
        self.spec.parent.mkdir(parents=True)
        self.spec.symlink_to(other)
        self.register()
        self.assertIn(str(self.root), self.launch(self.spec))
        self.assertEqual((other / "paths").read_text(), before)

    def test_unrelated_kernel_is_kept(self):
        self.spec.mkdir(parents=True)
        (self.spec / "kernel.json").write_text('{"display_name": "Lab logbook"}')
        with self.assertRaisesRegex(SystemExit, "another kernel"):
            self.register()
        self.assertEqual([file.name for file in self.spec.iterdir()], ["kernel.json"])
