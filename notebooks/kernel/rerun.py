"""Installs what is missing, and starts the command in internal/notebook/nbtest/rerun for make's DIR."""

import os
import subprocess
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
    build = ("go", "build", "-buildvcs=false", "-ldflags=-s", "-o", command, "./internal/notebook/nbtest/rerun")
    if subprocess.run(build, env={**environment(), "GOWORK": "off"}).returncode != 0:
        sys.exit(f"could not build {command}; see the error above")
    os.execve(command, (command, path), environment())


if __name__ == "__main__":
    main()
