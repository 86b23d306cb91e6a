"""The command logbook-lessons: copies the lessons to a folder, and opens them in JupyterLab."""

import contextlib
import hashlib
import importlib.metadata
import json
import os
import pathlib
import sys

HELP = """\
usage: logbook-lessons [--copy] [FOLDER] [flags of JupyterLab]

Copies the lessons of Logbook to FOLDER (logbook-lessons, if none is named) and opens them in JupyterLab. What the lessons
need is installed into FOLDER/.build the first time: it takes about a minute and downloads 150 MB.
Go is installed there too if this machine has none.

If FOLDER already has the lessons, they are updated to this version. Files that you edited are kept, and
the outdated notebooks in FOLDER/mine are listed.

  logbook-lessons
  logbook-lessons ~/kafka --no-browser --port 9999
  logbook-lessons --copy        copy only, and open nothing
  logbook-lessons --version
"""

# The files that were copied to a folder, each with the SHA-256 of its contents.
LIST = ".logbook-lessons.json"


def digest(data: bytes) -> str:
    """The SHA-256 of a file's contents."""
    return hashlib.sha256(data).hexdigest()


def replace(file: pathlib.Path, data: bytes) -> None:
    """Write a file whole or not at all. Half a file would pass for one that the reader edited."""
    file = file.resolve()
    new = file.with_name(f".{file.name}.new")
    try:
        new.write_bytes(data)
        if data.startswith(b"#!"):
            new.chmod(0o755)
        new.replace(file)
    finally:
        new.unlink(missing_ok=True)


def copy(project: pathlib.Path, folder: pathlib.Path) -> list[str]:
    """Copy a project's files to a folder. Return the files skipped because the reader edited them."""
    listed = folder / LIST
    if folder.exists() and not folder.is_dir():
        sys.exit(f"logbook-lessons: {folder} is a file; name a folder")
    if not listed.exists() and folder.exists() and any(folder.iterdir()):
        sys.exit(f"logbook-lessons: {folder} has other files in it; name a new folder, as in: logbook-lessons my-lessons")
    folder.mkdir(parents=True, exist_ok=True)
    listed.touch()  # so that an interrupted first copy can be resumed
    before: dict[str, str] = json.loads(listed.read_text() or "{}")
    copied: dict[str, str] = {}
    kept = []
    for source in sorted(project.rglob("*")):
        if not source.is_file() or "__pycache__" in source.parts:
            continue
        name = source.relative_to(project).as_posix()
        target = folder / name
        data = source.read_bytes()
        copied[name] = digest(data)
        if target.exists():
            there = digest(target.read_bytes())
            if there == copied[name]:
                continue
            if there != before.get(name):
                kept.append(name)
                copied[name] = before.get(name, "")
                continue
        target.parent.mkdir(parents=True, exist_ok=True)
        replace(target, data)
    for name in before.keys() - copied.keys():
        target = folder / name
        if not target.exists():
            continue
        if digest(target.read_bytes()) != before[name]:
            kept.append(name)
            continue
        target.unlink()
        with contextlib.suppress(OSError):  # the folder has other files
            os.removedirs(target.parent)
    replace(listed, json.dumps(copied, indent=0).encode())
    return kept


def arguments(given: list[str]) -> tuple[pathlib.Path, bool, list[str]]:
    """Return the folder, whether to copy only, and JupyterLab's flags. Exit on arguments that would be ignored."""
    only = [a for a in given if a.lower() == "--copy"]
    flags = [a for a in given if a.lower() != "--copy"]
    name = flags.pop(0) if flags and not flags[0].startswith("-") else "logbook-lessons"
    if not name.strip():
        sys.exit("logbook-lessons: the folder's name is empty; check for an unset shell variable")
    if only and flags:
        sys.exit(f"logbook-lessons: unexpected arguments: {' '.join(flags)}; --copy takes one folder and no JupyterLab flags")
    try:
        return pathlib.Path(name).expanduser().absolute(), bool(only), flags
    except RuntimeError as e:  # ~user names an unknown user
        sys.exit(f"logbook-lessons: {name}: {e}")


def main() -> None:
    """Run the command."""
    given = sys.argv[1:]
    if given and given[0].lower() in ("-h", "--help", "help"):
        print(HELP, end="")
        return
    if given and given[0].lower() in ("--version", "version"):
        print("logbook-lessons", importlib.metadata.version("logbook-lessons"))
        return
    folder, only, flags = arguments(given)
    try:
        kept = copy(pathlib.Path(__file__).resolve().parent / "project", folder)
    except OSError as e:
        sys.exit(f"logbook-lessons: copying to {folder}: {e}; correct that, and run the command again")
    print(f"The lessons are in {folder}", flush=True)
    if kept:
        print(f"You changed these files, so they stay as they are: {', '.join(kept)}", flush=True)
    if only:
        if (folder / "mine").is_dir():
            print("Your copies in mine were not updated. Run this command without --copy, which also lists the outdated ones.")
        return
    lab = folder / "notebooks" / "kernel" / "lab.py"
    os.execv(sys.executable, [sys.executable, str(lab), *flags])


if __name__ == "__main__":
    main()
