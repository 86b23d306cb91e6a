"""Tests of the JupyterLab launcher. Run them with: make test-kernel"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
from unittest import mock

import lab
import nbformat
from install import BUILD, HERE, ROOT
from jupyter_client import BlockingKernelClient

# Runs the launcher in another project, up to the point where it would become JupyterLab.
LAUNCH = """
import pathlib, sys
from unittest import mock
import lab

with mock.patch.multiple(lab, ROOT=pathlib.Path(sys.argv[1]), PYTHON="true", install_first=mock.DEFAULT, later_parts=list), mock.patch("os.execve"):
    lab.main()
"""

# Prints two defaults that JupyterLab's server reads from its configuration directory.
DEFAULTS = """
from jupyterlab_server.settings_utils import _get_overrides

defaults = _get_overrides("")[0]
print(defaults["@jupyterlab/notebook-extension:tracker"]["windowingMode"], defaults["@jupyterlab/completer-extension:manager"]["providerTimeout"])
"""


class LabTest(unittest.TestCase):
    def test_jupyterlab_lays_out_every_cell_and_waits_for_completions(self):
        with tempfile.TemporaryDirectory() as build, mock.patch("lab.BUILD", pathlib.Path(build)):
            lab.write_settings()
            env = {**os.environ, "JUPYTER_CONFIG_DIR": f"{build}/jupyter/config"}
            self.assertEqual(subprocess.check_output([sys.executable, "-c", DEFAULTS], env=env, text=True), "none 30000\n")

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


class OwnFolderTest(unittest.TestCase):
    """Runs make notebook DIR=PATH, and talks to the server as JupyterLab's page does."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name).resolve() / "my $course's [notes]"
        (self.dir / "week 1").mkdir(parents=True)

    def start(self):
        with socket.create_server(("127.0.0.1", 0)) as probe:
            port = probe.getsockname()[1]
        command = ["make", "-C", ROOT, "notebook", f"DIR={self.dir}", f"JUPYTER_FLAGS=--no-browser --ip 127.0.0.1 --port {port}"]
        server = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)
        self.addCleanup(server.communicate, timeout=60)
        self.addCleanup(os.killpg, server.pid, signal.SIGTERM)

        printed = ""
        for line in server.stdout:
            printed += line
            if address := re.search(r"(http://127\.0\.0\.1:\d+)/lab\?token=(\w+)", line):
                self.url, self.token = address.groups()
                break

        # Jupyter prints its address before it listens.
        while server.poll() is None:
            with contextlib.suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", port)):
                return
            time.sleep(0.05)
        self.fail(printed)

    def call(self, method, path, body=None):
        data = json.dumps(body).encode() if body is not None else None
        request = urllib.request.Request(self.url + path, data, {"Authorization": f"token {self.token}"}, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
            return json.loads(response.read() or "null")

    def execute(self, notebook, code):
        session = self.call("POST", "/api/sessions", {"path": notebook, "type": "notebook", "kernel": {}})
        client = BlockingKernelClient()
        client.load_connection_file(BUILD / "jupyter" / "runtime" / f"kernel-{session['kernel']['id']}.json")
        client.start_channels()
        self.addCleanup(client.stop_channels)
        client.wait_for_ready(60)
        contents = []
        client.execute_interactive(code, output_hook=lambda message: contents.append(message["content"]), timeout=300)
        return "".join(content.get("text", content.get("evalue", "")) for content in contents)

    def test_module_with_a_private_logbook(self):
        private = "require logbook v0.0.0\n\nreplace logbook => example.invalid/logbook v1.0.0\n"
        (self.dir / "go.mod").write_text(f"module example.com/app\n\ngo 1.27\n\n{private}")
        (self.dir / "app.go").write_text('package app\n\nimport "logbook/engine/lab"\n\nvar N = len(lab.Departures(0, 3))\n')
        before = {file: file.is_file() and file.read_bytes() for file in self.dir.rglob("*")}
        self.start()

        cell = 'import ("example.com/app"; "github.com/stretchr/testify/assert")\n%%\nfmt.Println(assert.ObjectsAreEqual(3, app.N))'
        self.assertEqual(self.execute("week 1/n.ipynb", cell), "true\n")
        self.assertFalse(self.call("GET", "/lab/api/settings/@jupyterlab/docmanager-extension:plugin")["schema"]["properties"]["autosave"]["default"])
        self.call("PUT", "/lab/api/workspaces/default", {"data": {}, "metadata": {"id": "default"}})

        # Each save makes a checkpoint, and notebooks of one name have their own.
        paths = ["/api/contents/n.ipynb", "/api/contents/week%201/n.ipynb"]
        for path in paths:
            for source in (path, "edited"):
                content = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(source)])
                self.call("PUT", path, {"type": "notebook", "content": content})
        for path in paths:
            self.call("POST", path + "/checkpoints/checkpoint", {})
            self.assertEqual(self.call("GET", path)["content"]["cells"][0]["source"], path)

        after = {file: file.is_file() and file.read_bytes() for file in self.dir.rglob("*") if file.name != "n.ipynb"}
        self.assertEqual(after, before)

    def test_file_is_refused(self):
        done = subprocess.run(["make", "-C", ROOT, "notebook", f"DIR={__file__}"], capture_output=True, text=True)
        self.assertIn("is not a folder", done.stderr)
