"""Runs a reader's `go get` or `go work use`, and adds a note if cells get another version of a module than the reader chose.

bin/go runs it in GoNB's temporary directory, with the go command's arguments. Cells build in a workspace, which takes the
highest version that any of its modules requires, whereas `go get` reports only on the kernel's own go.mod.
"""

from __future__ import annotations

import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
from typing import Any, Callable, NamedTuple, NoReturn

ROOT = pathlib.Path(__file__).resolve().parents[2]
GO = os.environ.get("LOGBOOK_GO", "go")
# This file keeps the choices of earlier commands, whose versions a later one can raise. bin/go removes it for a new go.mod.
HISTORY = pathlib.Path("choices.json")
QUERY_TIMEOUT = 20  # seconds; the go command may ask a module proxy that does not answer

# Choices maps a module's path to the sources that the reader chose for it. A source is PATH@VERSION or a directory, as
# on the right of a replace directive.
Choices = dict[str, list[str]]


class Selection(NamedTuple):
    """What the workspace builds with for a module."""

    source: str
    replaced: bool


class History(NamedTuple):
    """The sources that the reader has chosen for a module, and the one that cells got at the last check."""

    by_get: list[str]
    by_use: list[str]
    selected: str

    def chosen(self) -> set[str]:
        """Return the choices of both commands."""
        return {*self.by_get, *self.by_use}


NO_HISTORY = History([], [], "")


def query(*args: str) -> str:
    """Return the output of a go command."""
    return subprocess.run([GO, *args], stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", check=True, timeout=QUERY_TIMEOUT).stdout


def read_module(directory: pathlib.Path) -> Any:
    """Return the go.mod of a directory."""
    return json.loads(query("mod", "edit", "-json", str(directory / "go.mod")))


def workspace_directories() -> list[pathlib.Path]:
    """Return the directories of the workspace's modules."""
    return [pathlib.Path(use["DiskPath"]).resolve() for use in json.loads(query("work", "edit", "-json"))["Use"]]


def own_source(directory: pathlib.Path, module: Any, required: Any) -> str:
    """Return the source that a module gets for one of its requirements, outside a workspace."""
    for version in (required["Version"], None):
        for rule in module.get("Replace") or []:
            if (rule["Old"]["Path"], rule["Old"].get("Version")) == (required["Path"], version):
                new = rule["New"]
                return f"{new['Path']}@{new['Version']}" if "Version" in new else str((directory / new["Path"]).resolve())
    return f"{required['Path']}@{required['Version']}"


def chosen_by_get(directory: pathlib.Path, args: list[str]) -> Choices:
    """Return what `go get` wrote to go.mod for each PACKAGE@QUERY. A PACKAGE without a version withdraws the choice."""
    if directory not in workspace_directories() or any(re.match("--?modfile", arg) for arg in args):
        return {}

    module = read_module(directory)
    requirements = {required["Path"]: required for required in module.get("Require") or []}
    choices: Choices = {}
    for arg in args:
        package, _, version = arg.partition("@")
        if version == "none":
            choices[package] = []
            continue

        paths = sorted((path for path in requirements if f"{package}/".startswith(f"{path}/")), key=len)[-1:]
        if "..." in package:
            paths += [path for path in requirements if path.startswith(package.partition("...")[0])]
        for path in paths:
            source = own_source(directory, module, requirements[path])
            if source.startswith(f"{path}@"):  # a fork or a directory remains the choice, but an older version does not
                source = f"{path}@{requirements[path]['Version']}"
            choices[path] = [source] if version else []
    return choices


def direct_requirements(directories: list[pathlib.Path]) -> Choices:
    """Return the direct requirements of those modules that are the reader's."""
    choices: Choices = {}
    for directory in set(directories) - {ROOT, pathlib.Path.cwd()}:
        module = read_module(directory)
        for required in module.get("Require") or []:
            if not required.get("Indirect"):
                choices.setdefault(required["Path"], []).append(own_source(directory, module, required))
    return choices


def chosen_by_use(directory: pathlib.Path, args: list[str]) -> Choices:
    """Return the direct requirements of the modules that `go work use` added."""
    recursive = any(re.fullmatch("--?r(=(1|t|true))?", arg, re.I) for arg in args)
    named = {(directory / arg).resolve() for arg in args}
    return direct_requirements([used for used in workspace_directories() if used in named or (recursive and named & set(used.parents))])


def split_directory(args: list[str]) -> tuple[pathlib.Path, list[str]]:
    """Return the directory in which a go command ran, and its arguments without -C."""
    directory = pathlib.Path.cwd()
    words = []
    rest = iter(args)
    for arg in rest:
        if flag := re.fullmatch("--?C(?:=(.*))?", arg):
            directory = pathlib.Path(flag[1] or next(rest, "")).resolve()
        else:
            words.append(arg)
    return directory, words


def read_history() -> dict[str, History]:
    """Return the earlier choices, except those that the reader's modules no longer require."""
    if not HISTORY.exists():
        return {}

    required = direct_requirements(workspace_directories())
    return {
        path: History(by_get, [source for source in by_use if source in required.get(path, [])], selected)
        for path, (by_get, by_use, selected) in json.loads(HISTORY.read_text()).items()
    }


def select(paths: list[str]) -> dict[str, Selection]:
    """Return what cells get for the modules. It leaves out the workspace's own, which nothing can replace."""
    template = "{{.Path}}\t{{.Version}}\t{{with .Replace}}{{if .Version}}{{.Path}}@{{.Version}}{{else}}{{.Dir}}{{end}}{{end}}"
    selected = {}
    for line in query("list", "-m", "-e", "-f", template, *paths).splitlines():
        path, version, replacement = line.split("\t")
        if os.path.isabs(replacement):
            replacement = os.path.realpath(replacement)
        if version:
            selected[path] = Selection(replacement or f"{path}@{version}", bool(replacement))
    return selected


def version_order(source: str) -> list[int]:
    """Return a key that sorts the releases of a module."""
    return [int(number) for number in re.findall(r"\d+", source.rpartition("@")[2])]


def format_note(differences: Choices, selected: dict[str, Selection]) -> str:
    """Return the note. Notebook tests ignore it by a pattern in internal/nbtest/runner/output.go."""
    clauses = []
    command = ["go", "work", "edit"]
    for path, sources in sorted(differences.items()):
        used, *chosen = (source.removeprefix(f"{path}@") for source in [selected[path].source, *sources])
        clauses.append(f"{path} {used} instead of {' or '.join(chosen)}")
        command += ["-replace", f"{path}={sources[-1]}"]
    return f"note: cells use {', and '.join(clauses)}; to override the workspace, run: !*{shlex.join(command)}"


def find_differences(latest: Choices, by_get: bool) -> tuple[Choices, dict[str, Selection]]:
    """Add a command's choices to the history. Return the unmet choices that the command made or affected, and what cells get."""
    history = read_history()
    paths = list({*history, *latest})
    selected = select(paths) if paths else {}

    history = {path: history.get(path, NO_HISTORY) for path in selected}
    differences: Choices = {}
    for path, (source, replaced) in selected.items():
        old = history[path]
        if path not in latest:
            new = old._replace(selected=source)
            settled = replaced or source == old.selected
        elif by_get:  # it supersedes the earlier choices
            new = History(latest[path], [], source)
            settled = False
        else:
            new = History(old.by_get, sorted({*old.by_use, *latest[path]}), source)
            # If choices conflict, the reader can only pick one of them with a replacement.
            settled = replaced and (source in latest[path] or (source in old.chosen() and new.chosen() == old.chosen()))

        history[path] = new
        if not settled and (others := new.chosen() - {source}):
            differences[path] = sorted(others, key=version_order)

    HISTORY.write_text(json.dumps(history))
    return differences, selected


def check(args: list[str]) -> str:
    """Return the note for a go command that has succeeded, or ""."""
    directory, words = split_directory(args)
    if words[:1] == ["get"]:
        differences, selected = find_differences(chosen_by_get(directory, words[1:]), by_get=True)
    elif words[:2] == ["work", "use"]:
        differences, selected = find_differences(chosen_by_use(directory, words[2:]), by_get=False)
    else:
        return ""
    return format_note(differences, selected) if differences else ""


def run(args: list[str]) -> int:
    """Run the go command, and return its exit status, or the negated number of the signal that ended it."""
    # GoNB interrupts only the process that it started, so pass signals on, even those that arrive while go starts.
    early: list[int] = []
    handle_signals(lambda number, _: early.append(number))
    with subprocess.Popen([GO, *args]) as go:
        handle_signals(lambda number, _: go.send_signal(number))
        for number in early:
            go.send_signal(number)

    handle_signals(signal.SIG_DFL)
    return go.returncode


def handle_signals(handler: Callable[[int, object], None] | signal.Handlers) -> None:
    """Set the handler of the signals that end a command."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, handler)


def main() -> NoReturn:
    """End as the go command did."""
    status = run(sys.argv[1:])
    if status < 0:
        os.kill(os.getpid(), -status)
    if status != 0:
        sys.exit(status)

    try:
        if note := check(sys.argv[1:]):
            print(note, file=sys.stderr)
    except (subprocess.SubprocessError, OSError, ValueError):
        pass  # the workspace does not load, which the next cell reports
    sys.exit(0)


if __name__ == "__main__":
    main()
