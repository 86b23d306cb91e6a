"""Installs what is missing, and starts the command in internal/notebook/nbtest/rerun for make's DIR."""

import os
import sys

from folder import named_path
from install import BUILD, ROOT, environment, install_first


def main() -> None:
    path = named_path()
    if not path:
        sys.exit("which notebooks? for example: make rerun DIR=mine/experiment.ipynb")
    install_first()
    os.chdir(ROOT)
    command = BUILD / "bin" / "rerun"
    os.execve(command, (command, path), environment())


if __name__ == "__main__":
    main()
