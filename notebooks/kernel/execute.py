"""Execute a notebook in its kernel, all cells even if one fails, and write the result.

usage: execute.py NOTEBOOK RESULT [--stock]

With --stock, the kernel is an unchanged GoNB.
"""

import contextlib
import os
import sys

import nbformat
from jupyter_client import AsyncKernelManager
from jupyter_client.kernelspec import KernelSpecManager
from nbclient import NotebookClient
from stock import SETUP, stock_kernels
from transport import private_sockets

source, result, *flags = sys.argv[1:]
os.environ["NOTEBOOK_HEADLESS"] = "1"  # for bin/gopls; a broker would reject a name that starts with LOGBOOK_
notebook = nbformat.read(source, as_version=4)
client = NotebookClient(notebook, timeout=180, allow_errors=True, record_timing=False)

with contextlib.ExitStack() as stack:
    settings = stack.enter_context(private_sockets())
    client.config.KernelManager.update(settings)
    if flags == ["--stock"]:
        specs = KernelSpecManager(kernel_dirs=[stack.enter_context(stock_kernels())])
        client.km = AsyncKernelManager(kernel_name="logbook", kernel_spec_manager=specs, **settings)
        notebook.cells.insert(0, nbformat.v4.new_code_cell(SETUP))
        stack.callback(notebook.cells.pop, 0)
    client.execute()

nbformat.write(notebook, result)
