"""The base of the tests that use the installed kernel through Jupyter's own client."""

import os
import pathlib
import queue
import subprocess
import tempfile
import time
import unittest

import nbformat
from install import ROOT
from jupyter_client import KernelManager

HELLO = 'import "logbook/engine/lab"\n%%\nfmt.Println(len(lab.Departures(0, 3)))'


def processes():
    """The parent, process group and command of each live process, by id."""
    out = subprocess.check_output(["ps", "-Aww", "-o", "pid=,ppid=,pgid=,stat=,args="], text=True)
    rows = (line.split(None, 4) for line in out.splitlines())
    return {int(pid): (int(parent), int(group), args) for pid, parent, group, state, args in rows if not state.startswith("Z")}


class KernelCase(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name)

    def start(self, manager=None, cwd=None, **variables):
        """Start a kernel outside the project, offline unless GOPROXY is given."""
        self.manager = manager = manager or KernelManager(kernel_name="logbook")
        env = {**os.environ, "GOPROXY": "off", "LOGBOOK_LAB": str(self.dir / "lab"), **variables}
        self.manager.start_kernel(cwd=cwd or self.dir, env=env, stderr=subprocess.DEVNULL)
        self.addCleanup(lambda: manager.has_kernel and manager.shutdown_kernel())
        self.client = self.manager.client()
        self.client.start_channels()
        self.addCleanup(self.client.stop_channels)
        self.client.wait_for_ready(60)

    def execute(self, code, status="ok", on_output=lambda text: None, displays=False):
        out = []

        def collect(message):
            if displays:
                out.extend(map(str, message["content"].get("data", {}).values()))
            out.append(message["content"].get("text", "") + "\n".join(message["content"].get("traceback", [])))
            on_output(out[-1])

        reply = self.client.execute_interactive(code, output_hook=collect, timeout=300, allow_stdin=False)
        self.assertEqual(reply["content"]["status"], status, "".join(out))
        return "".join(out)

    def kernel_processes(self):
        kernel = self.manager.provisioner.pid
        return {pid: args for pid, (parent, group, args) in processes().items() if kernel in (parent, group)}

    def assert_exit(self, started):
        deadline = time.monotonic() + 60
        while left := started.keys() & processes().keys():
            self.assertLess(time.monotonic(), deadline, [started[pid] for pid in left])
            time.sleep(0.1)

    def send_cells(self, **texts):
        """Tell the kernel the notebook's cells, by ID, as extension.js does."""
        content = {"code": "", "silent": True, "store_history": False}
        cells = [{"id": cell_id, "text": text} for cell_id, text in texts.items()]
        self.client.shell_channel.send(self.client.session.msg("execute_request", content, metadata={"logbookCells": cells}))

    def run_cell(self, code, cell_id, typed=(), interrupt_at=None, keeps_displays=False):
        """Run a cell as JupyterLab does, and return it as it would be saved, with the prompts of its boxes."""
        content = {"code": code, "silent": False, "store_history": True, "allow_stdin": True}
        request = self.client.session.msg("execute_request", content, metadata={"cellId": cell_id})
        self.client.shell_channel.send(request)

        cell, prompts = nbformat.v4.new_code_cell(code, execution_count=1), []
        deadline = time.monotonic() + 300
        while True:
            self.assertLess(time.monotonic(), deadline, code)
            self.assertTrue(self.manager.is_alive(), code)
            if self.client.stdin_channel.msg_ready():
                prompts.append(self.client.get_stdin_msg()["content"]["prompt"])
                self.client.input(typed[len(prompts) - 1])
            try:
                message = self.client.get_iopub_msg(timeout=0.02)
            except queue.Empty:
                continue

            if message["parent_header"].get("msg_id") != request["header"]["msg_id"]:
                continue
            if message["content"].get("execution_state") == "idle":
                return cell, prompts
            if message["msg_type"] in ("stream", "error") or (keeps_displays and message["msg_type"] == "display_data"):
                cell.outputs.append(nbformat.v4.output_from_msg(message))
            if interrupt_at and interrupt_at in message["content"].get("text", ""):
                self.manager.interrupt_kernel()

    def wait_until(self, condition):
        deadline = time.monotonic() + 300
        while not (result := condition()):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)
        return result

    def assert_generated_test_passes(self, notebook, env):
        nbformat.write(notebook, self.dir / "saved.ipynb")
        env["GOWORK"] = ""
        for command in (
            ["go", "mod", "init", "saved"],
            ["go", "work", "init", ".", ROOT],
            [ROOT / "tools" / "bin" / "logbook", "notebook", "test", "saved.ipynb"],
            ["go", "test", "./saved-test"],
        ):
            done = subprocess.run(command, cwd=self.dir, env=env, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
