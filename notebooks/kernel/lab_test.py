"""Tests of the JupyterLab launcher. Run them with: make test-kernel"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import lab
from install import HERE, ROOT

# Runs the launcher in another project, up to the point where it would become JupyterLab.
LAUNCH = """
import pathlib, sys
from unittest import mock
import lab

with mock.patch.multiple(lab, ROOT=pathlib.Path(sys.argv[1]), PYTHON="true", install_first=mock.DEFAULT, later_parts=list), mock.patch("os.execve"):
    lab.main()
"""

# Prints the default that JupyterLab's server reads from its configuration directory.
WINDOWING_MODE = """
from jupyterlab_server.settings_utils import _get_overrides

print(_get_overrides("")[0]["@jupyterlab/notebook-extension:tracker"]["windowingMode"])
"""


class LabTest(unittest.TestCase):
    def test_jupyterlab_lays_out_every_cell(self):
        with tempfile.TemporaryDirectory() as build, mock.patch("lab.BUILD", pathlib.Path(build)):
            lab.write_settings()
            env = {**os.environ, "JUPYTER_CONFIG_DIR": f"{build}/jupyter/config"}
            self.assertEqual(subprocess.check_output([sys.executable, "-c", WINDOWING_MODE], env=env, text=True), "none\n")

    def test_outdated_copies_are_named(self):
        with tempfile.TemporaryDirectory() as directory:
            project = pathlib.Path(directory)
            for name in ("go.mod", "go.sum", "internal", "notebooks", "tutorials"):
                (project / name).symlink_to(ROOT / name)
            (project / "mine").mkdir()
            copy = project / "mine" / "21-by-command.ipynb"
            shutil.copy(ROOT / "tutorials" / "track" / "testdata" / "1.2" / copy.name, copy)
            copy.write_bytes(copy.read_bytes().replace(b"lab.YourTurn", b"myAnswer"))
            launch = subprocess.run([sys.executable, "-c", LAUNCH, project], cwd=HERE, capture_output=True, text=True)
        self.assertEqual(launch.returncode, 0, launch.stderr)
        self.assertIn("make reset N=21-manual-failover\n", launch.stderr)
