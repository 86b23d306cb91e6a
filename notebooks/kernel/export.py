"""Installs what is missing, and starts convert.py with Jupyter's Python, for logbook notebook export."""

import os
import sys

from install import HERE, PYTHON, environment, install_first


def main() -> None:
    install_first()
    os.execve(PYTHON, (PYTHON, HERE / "convert.py", *sys.argv[1:]), environment())


if __name__ == "__main__":
    main()
