"""Runs cells in a new kernel, for the command in internal/notebook/nbtest/rerun.

    session.py DIRECTORY

Each line of standard input is a cell, as a JSON string. For each, a line of standard output has the
kernel's messages, or an error. When standard input ends, even during a cell, the kernel is shut down.
"""

import contextlib
import json
import os
import queue
import signal
import sys
import threading
import time
import uuid
from typing import Any

from jupyter_client import KernelManager
from transport import private_sockets

CELL_TIMEOUT = 600  # seconds, as for go test
POLL_INTERVAL = 0.05  # seconds


def wait_for_output(manager: Any, client: Any, ended: threading.Event) -> None:
    """Wait until the kernel's messages arrive, or none will. Jupyter's wait_for_ready idles for 0.2 s."""
    while not ended.is_set() and manager.is_alive():
        client.kernel_info()
        with contextlib.suppress(queue.Empty):
            client.get_iopub_msg(timeout=POLL_INTERVAL)
            return


def execute(manager: Any, client: Any, code: str, ended: threading.Event) -> dict[str, Any]:
    """Run a cell, and return the reply for it."""
    # Like JupyterLab, give each cell an ID, or the kernel would take two equal cells for one.
    content = {"code": code, "silent": False, "store_history": True, "allow_stdin": False}
    sent = client.session.msg("execute_request", content, metadata={"cellId": uuid.uuid4().hex})
    client.shell_channel.send(sent)
    request = sent["header"]["msg_id"]
    deadline = time.monotonic() + CELL_TIMEOUT
    messages: list[Any] = []
    while not ended.is_set() and time.monotonic() < deadline:
        try:
            message = client.get_iopub_msg(timeout=POLL_INTERVAL)
        except queue.Empty:
            if not manager.is_alive():
                return {"error": "the kernel died; see any error above"}
            continue

        if message["parent_header"].get("msg_id") != request:
            continue
        if message["content"].get("execution_state") == "idle":
            return {"messages": messages}
        messages.append({**message["content"], "type": message["msg_type"]})

    manager.interrupt_kernel()
    return {"error": f"it did not end within {CELL_TIMEOUT} seconds; to leave it out, add this line: // test: skip"}


def serve(manager: Any, client: Any) -> None:
    """Answer requests until standard input ends."""
    requests: queue.Queue[str | None] = queue.Queue()
    ended = threading.Event()

    def read() -> None:
        for line in sys.stdin.buffer:
            requests.put(json.loads(line))
        ended.set()
        requests.put(None)

    threading.Thread(target=read, daemon=True).start()
    wait_for_output(manager, client, ended)
    while (code := requests.get()) is not None:
        reply = execute(manager, client, code, ended)
        if not ended.is_set():
            print(json.dumps(reply), flush=True)


def main() -> None:
    os.setpgid(0, 0)  # Ctrl-C is for the caller, which then ends the input
    signal.signal(signal.SIGTTOU, signal.SIG_IGN)
    env = {**os.environ, "NOTEBOOK_HEADLESS": "1"}

    with private_sockets() as settings:
        manager = KernelManager(kernel_name="logbook", **settings)
        manager.start_kernel(cwd=sys.argv[1], env=env, stdout=sys.stderr)
        group = manager.provisioner.pgid
        client = manager.client()
        try:
            client.start_channels(hb=False, stdin=False)
            serve(manager, client)
        finally:
            manager.request_shutdown()
            manager.finish_shutdown(pollinterval=0.005)
            manager.cleanup_resources()
            # The script reap would take a second to end what the cells left running.
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.killpg(group, signal.SIGKILL)


if __name__ == "__main__":
    main()
