"""Finds the path that the reader gave make as DIR."""

import os
import pathlib
import sys


def named_path() -> pathlib.Path | None:
    """Return DIR as an absolute path, or None if there is no DIR. Exit if it does not exist.

    A relative path starts where make was called. After make -C, it may also start in the checkout. A
    last element "..." is kept.
    """
    # The programs that this one starts must not inherit them, since they may run make too.
    text = os.environ.pop("NOTEBOOK_PATH", None)
    caller = os.environ.pop("NOTEBOOK_CALLER", "")
    for name in ("MAKEFLAGS", "MAKEOVERRIDES", "MFLAGS", "MAKELEVEL"):
        os.environ.pop(name, None)
    if text is None:
        return None
    if not text.strip():
        sys.exit("DIR is empty; check for an unset shell variable")

    given = pathlib.Path(os.path.expanduser(text))  # not every shell expands the ~ of DIR=~/notes
    path, below = (given.parent, "...") if given.name == "..." else (given, "")
    candidates = [pathlib.Path(caller, path).absolute(), path.absolute()]
    for candidate in candidates:
        if candidate.is_dir():
            return candidate.resolve() / below
        if candidate.exists() and not below:
            return candidate.parent.resolve() / candidate.name  # a link's test is beside the link
    sys.exit(f"DIR: there is no folder or file {candidates[0]}")
