"""Starts an unchanged GoNB, to compare Logbook's kernel with it."""

import contextlib
import json
import os
import pathlib
import tempfile
from collections.abc import Iterator

from install import BUILD, ROOT

# The manual's cell for working offline. It must run first.
SETUP = f'!*rm -f go.work && go work init . "{ROOT}"\n%noautoget'


@contextlib.contextmanager
def stock_kernels() -> Iterator[str]:
    """Yield a directory of kernel specs, in which the name logbook stands for stock GoNB."""
    with tempfile.TemporaryDirectory(prefix="stock-") as kernels:
        spec = pathlib.Path(kernels, "logbook")
        spec.mkdir()
        (spec / "goimports").symlink_to(BUILD / "bin" / "goimports")  # but no gopls, as if headless

        path = [spec, ROOT / "tools" / "bin", BUILD / "go" / "bin", os.environ["PATH"]]
        settings = {
            "argv": [str(BUILD / "bin" / "gonb"), "--kernel", "{connection_file}"],
            "env": {"PATH": os.pathsep.join(map(str, path)), "GOWORK": "auto"},
            "display_name": "Go (gonb)",
            "language": "go",
        }
        (spec / "kernel.json").write_text(json.dumps(settings))
        yield kernels
