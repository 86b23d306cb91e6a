"""Execute a notebook in its kernel, all cells even if one fails, and write the result. Each cell's metadata has its time, as "seconds".

usage: execute.py NOTEBOOK RESULT
"""

import os
import sys
import time
from typing import Any

import nbformat
from nbclient import NotebookClient
from transport import private_sockets


def start_clock(cell: Any, **_: object) -> None:
    cell.metadata["seconds"] = -time.monotonic()


def stop_clock(cell: Any, **_: object) -> None:
    cell.metadata["seconds"] += time.monotonic()


source, result = sys.argv[1:]
os.environ["NOTEBOOK_HEADLESS"] = "1"  # for bin/gopls; a broker would reject a name that starts with LOGBOOK_
notebook = nbformat.read(source, as_version=4)
client = NotebookClient(notebook, timeout=180, allow_errors=True, record_timing=False, on_cell_execute=start_clock, on_cell_executed=stop_clock)

with private_sockets() as settings:
    client.config.KernelManager.update(settings)
    client.execute()

nbformat.write(notebook, result)
