"""Execute a notebook in its kernel, all cells even if one fails, and write the result. Each cell's metadata has its time, as "seconds".

usage: execute.py NOTEBOOK RESULT
"""

import os
import socket
import sys
import tempfile
import time
from typing import Any

import nbformat
from nbclient import NotebookClient

MAX_SOCKET_PATH = 103  # bytes, on macOS; Linux allows 107


def start_clock(cell: Any, **_: object) -> None:
    cell.metadata["seconds"] = -time.monotonic()


def stop_clock(cell: Any, **_: object) -> None:
    cell.metadata["seconds"] += time.monotonic()


def can_bind(path: str) -> bool:
    """Report whether the kernel can listen on a Unix socket at path."""
    try:
        if len(path.encode()) > MAX_SOCKET_PATH:
            return False
        with socket.socket(socket.AF_UNIX) as probe:
            probe.bind(path)
    except (OSError, UnicodeError):  # the kernel's connection file holds only UTF-8
        return False

    os.remove(path)
    return True


source, result = sys.argv[1:]
os.environ["NOTEBOOK_HEADLESS"] = "1"  # for bin/gopls; a broker would reject a name that starts with LOGBOOK_
notebook = nbformat.read(source, as_version=4)
client = NotebookClient(notebook, timeout=180, allow_errors=True, record_timing=False, on_cell_execute=start_clock, on_cell_executed=stop_clock)

# Prefer Unix sockets. Jupyter releases its TCP ports before the kernel binds them, so another
# process can take one.
with tempfile.TemporaryDirectory(prefix="logbook-") as sockets:
    prefix = os.path.join(sockets, "ipc")
    if can_bind(prefix + "-1"):  # Jupyter appends -1 to -5
        client.config.KernelManager.update(transport="ipc", ip=prefix)
    client.execute()

nbformat.write(notebook, result)
