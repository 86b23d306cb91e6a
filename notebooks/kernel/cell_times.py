"""Times cells in Logbook's kernel and in an unchanged GoNB, and prints a table in Markdown.

Both kernels run at once, and get each cell in turn. docs/benchmarks.md describes the rows.
"""

import contextlib
import math
import os
import pathlib
import random
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import nbformat
from install import BUILD, ROOT
from jupyter_client import KernelManager
from jupyter_client.kernelspec import KernelSpecManager
from stock import SETUP, stock_kernels
from transport import private_sockets

LESSONS = ["06-producers-consumers", "09-replication", "11-recovery"]
READING = 3  # seconds before each cell
FIRST = f"first run in a lesson, read at {READING} s a cell"
AGAIN = "run again, after a restart"
NEW = "a new cell of your own"


@contextlib.contextmanager
def start(kernels: str, **variables: str) -> Iterator[Any]:
    """Yield the client of a new kernel. Lessons look for the checkout above their directory."""
    with tempfile.TemporaryDirectory(dir=BUILD) as folder, private_sockets() as settings:
        specs = KernelSpecManager(kernel_dirs=[kernels])
        manager = KernelManager(kernel_name="logbook", kernel_spec_manager=specs, **settings)
        env = {**os.environ, "NOTEBOOK_HEADLESS": "1", "LOGBOOK_LAB": f"{folder}/lab", **variables}
        with open(os.devnull, "w") as log:
            manager.start_kernel(cwd=folder, env=env, stderr=log)

        client = manager.client()
        try:
            client.start_channels(hb=False)
            client.wait_for_ready(120)
            yield client
        finally:
            client.stop_channels()
            manager.shutdown_kernel()


def run(client: Any, code: str) -> float:
    """Run a cell, and return the seconds from the request to the last output."""
    began = time.monotonic()
    reply = client.execute_interactive(code, output_hook=lambda _: None, allow_stdin=False)
    if reply["content"]["status"] != "ok":
        sys.exit(f"this cell failed: {reply['content']['evalue']}\n{code}")
    return time.monotonic() - began


def measure(stock: str, lesson: pathlib.Path, row: str, salt: int) -> Iterator[list[float]]:
    """Yield the time of each cell in stock GoNB and in Logbook's kernel.

    Every program has a constant with the salt, so no cache has seen the programs of a new salt.
    """
    cells = [c.source for c in nbformat.read(lesson, as_version=4).cells if c.cell_type == "code"]
    own = str(BUILD / "jupyter" / "kernels")
    with start(stock) as theirs, start(own, JPY_SESSION_NAME=str(lesson)) as ours:
        run(theirs, SETUP)
        clients = [theirs, ours]
        for client in clients:
            run(client, f"const timingSalt = {salt}")

        for number, code in enumerate(cells):
            if row == NEW:
                declarations, marker, statements = f"\n{code}".partition("\n%%")
                code = f"{declarations}\nconst timingCell{number} = {salt}{marker}{statements}"
            if row == FIRST:
                time.sleep(READING)

            # Logbook's kernel is idle, and may build ahead, only while the reader is reading.
            times = [0.0, 0.0]
            for i in (number % 2, 1 - number % 2):
                with busy(ours) if i == 0 else contextlib.nullcontext():
                    times[i] = run(clients[i], code)
            yield times


@contextlib.contextmanager
def busy(client: Any) -> Iterator[None]:
    """Keep a kernel in a shell command, so that it takes no CPU time from the other."""
    with tempfile.TemporaryDirectory() as directory:
        pipe = pathlib.Path(directory, "pipe")
        os.mkfifo(pipe)
        request = client.execute(f'!cat "{pipe}"', allow_stdin=False)
        with open(pipe, "w"):
            yield
        while client.get_shell_msg()["parent_header"]["msg_id"] != request:
            pass


def format_ratios(ratios: list[float]) -> str:
    """Format the median of six or more ratios, and its 95% confidence interval by the sign test."""
    n, ratios = len(ratios), sorted(ratios)
    skipped = max(k for k in range(n) if sum(math.comb(n, i) for i in range(k + 1)) <= 0.025 * 2**n)
    return f"{statistics.median(ratios):.2f} ({ratios[skipped]:.2f}–{ratios[-1 - skipped]:.2f})"


def main() -> None:
    times: dict[str, list[list[float]]] = {NEW: [], FIRST: [], AGAIN: []}
    with stock_kernels() as stock:
        for name in LESSONS:
            lesson = ROOT / "notebooks" / f"{name}.ipynb"
            salt = random.getrandbits(60)
            for row, samples in times.items():
                samples.extend(measure(stock, lesson, row, salt))

    print("| median cell | cells | stock GoNB | Logbook's kernel | ratio |")
    print("| --- | ---: | ---: | ---: | ---: |")
    for row in (AGAIN, FIRST, NEW):
        theirs, ours = map(statistics.median, zip(*times[row]))
        ratio = format_ratios([own / other for other, own in times[row]])
        print(f"| {row} | {len(times[row])} | {theirs:.2f} s | {ours:.2f} s | {ratio} |")


if __name__ == "__main__":
    main()
