"""Keeps the Go workspace in which cells build in step with what the reader asks for.

    workspace.py go ARGUMENTS   runs the reader's `go get`, `go mod edit` or `go work use`
    workspace.py adopt DIR      adds the module that DIR is in

bin/go runs it in GoNB's temporary directory. A workspace takes the highest version that any of its
modules requires, whereas `go get` changes only the kernel's own go.mod. So a version that the reader
gets is pinned with a replace directive, if the workspace would take another.
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable
from typing import Any, NamedTuple, NoReturn

ROOT = pathlib.Path(__file__).resolve().parents[2]
GO = os.environ.get("LOGBOOK_GO", "go")
# This file maps each module whose version the reader chose to its pin, or to "" if it needs none.
PINS = pathlib.Path("pins.json")
QUERY_TIMEOUT = 20  # seconds; the go command may ask a module proxy that does not answer


class Selection(NamedTuple):
    """What the workspace builds with for a module."""

    source: str  # PATH@VERSION or a directory, as on the right of a replace directive
    replaced: bool


def query(*args: str, **variables: str) -> str:
    """Return the output of a go command."""
    return subprocess.run(
        [GO, *args],
        env={**os.environ, **variables},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        check=True,
        timeout=QUERY_TIMEOUT,
    ).stdout


def read_module(directory: pathlib.Path) -> Any:
    """Return the go.mod of a directory."""
    return json.loads(query("mod", "edit", "-json", str(directory / "go.mod")))


def read_workspace() -> Any:
    """Return the kernel's go.work."""
    return json.loads(query("work", "edit", "-json"))


def workspace_directories() -> list[pathlib.Path]:
    """Return the directories of the workspace's modules."""
    return [pathlib.Path(use["DiskPath"]).resolve() for use in read_workspace()["Use"]]


def requirements(module: Any) -> dict[str, str]:
    """Return the versions that a go.mod requires."""
    return {required["Path"]: required["Version"] for required in module.get("Require") or []}


def format_source(directory: pathlib.Path, module: Any) -> str:
    """Return one side of a replace directive, which is in a file in directory."""
    path = str(module["Path"])
    if "Version" in module:
        return f"{path}@{module['Version']}"
    return str((directory / path).resolve()) if path.startswith((".", "/")) else path


def own_source(directory: pathlib.Path, module: Any, required: Any) -> str:
    """Return the source that a module gets for one of its requirements, outside a workspace."""
    for version in (required["Version"], None):
        for rule in module.get("Replace") or []:
            if (rule["Old"]["Path"], rule["Old"].get("Version")) == (required["Path"], version):
                return format_source(directory, rule["New"])
    return format_source(directory, required)


def select(paths: list[str]) -> dict[str, Selection]:
    """Return what cells get for the modules. It leaves out the workspace's own, which nothing can replace."""
    if not paths:
        return {}

    template = "{{.Path}}\t{{.Version}}\t{{with .Replace}}{{if .Version}}{{.Path}}@{{.Version}}{{else}}{{.Dir}}{{end}}{{end}}"
    selected = {}
    for line in query("list", "-m", "-e", "-f", template, *paths).splitlines():
        path, version, replacement = line.split("\t")
        if os.path.isabs(replacement):
            replacement = os.path.realpath(replacement)
        if version:
            selected[path] = Selection(replacement or f"{path}@{version}", bool(replacement))
    return selected


def chosen_by_get(args: list[str], required: dict[str, str]) -> dict[str, bool]:
    """Return the modules that the arguments of `go get` name, and whether each has a version."""
    chosen = {}
    for arg in args:
        package, _, version = arg.partition("@")
        paths = sorted((path for path in required if f"{package}/".startswith(f"{path}/")), key=len)[-1:]
        if "..." in package:
            paths += [path for path in required if path.startswith(package.partition("...")[0])]
        if version != "none":
            chosen.update(dict.fromkeys(paths, bool(version)))
    return chosen


def update_pins(get_args: list[str]) -> None:
    """Give cells the versions in the kernel's go.mod for the modules whose versions the reader chose."""
    pins: dict[str, str] = json.loads(PINS.read_text()) if PINS.exists() else {}
    if not pins and not get_args:
        return

    required = requirements(read_module(pathlib.Path.cwd()))
    chosen = chosen_by_get(get_args, required)

    # A new choice also supersedes a version that the reader pinned, but not a fork or a directory.
    for rule in read_workspace().get("Replace") or []:
        path, source = rule["Old"]["Path"], format_source(pathlib.Path.cwd(), rule["New"])
        if source == pins.get(path) or (chosen.get(path) and source.startswith(f"{path}@")):
            query("work", "edit", "-dropreplace", format_source(pathlib.Path.cwd(), rule["Old"]))

    pins = {path: "" for path in {*pins, *chosen} if path in required and chosen.get(path, True)}
    for path, (source, replaced) in select(list(pins)).items():
        wanted = f"{path}@{required[path]}"
        if source != wanted and (not replaced or (path in chosen and source.startswith(f"{path}@"))):
            query("work", "edit", "-replace", f"{path}={wanted}")
            pins[path] = wanted
    PINS.write_text(json.dumps(pins))


def use_own_logbook(directories: list[pathlib.Path]) -> None:
    """Replace the versions of Logbook that modules require, whose go.mod may be in a private repository."""
    logbook = read_module(ROOT)["Module"]["Path"]
    for directory in directories:
        if version := requirements(read_module(directory)).get(logbook):
            query("work", "edit", "-replace", f"{logbook}@{version}={ROOT}")


def added_by_use(directory: pathlib.Path, args: list[str]) -> list[pathlib.Path]:
    """Return the directories of the reader's modules that `go work use` added."""
    recursive = any(re.fullmatch("--?r(=(1|t|true))?", arg, re.I) for arg in args)
    named = {(directory / arg).resolve() for arg in args}
    readers = set(workspace_directories()) - {ROOT, pathlib.Path.cwd()}
    return sorted(used for used in readers if used in named or (recursive and named & set(used.parents)))


def version_order(source: str) -> list[int]:
    """Return a key that sorts the releases of a module."""
    return [int(number) for number in re.findall(r"\d+", source.rpartition("@")[2])]


def note_differences(directories: list[pathlib.Path]) -> None:
    """Print a note if cells get another version of a module than those in directories require directly.

    Notebook tests ignore the note, by a pattern in internal/notebook/nbtest/expect.
    """
    wanted: dict[str, set[str]] = {}
    for directory in directories:
        module = read_module(directory)
        for required in module.get("Require") or []:
            if not required.get("Indirect"):
                wanted.setdefault(required["Path"], set()).add(own_source(directory, module, required))

    clauses = []
    command = ["go", "work", "edit"]
    for path, (source, replaced) in sorted(select(list(wanted)).items()):
        others = sorted(wanted[path] - {source}, key=version_order)
        # If requirements conflict, the reader can only pick one of them with a replacement.
        if others and not (replaced and source in wanted[path]):
            used, *versions = (text.removeprefix(f"{path}@") for text in [source, *others])
            clauses.append(f"{path} {used} instead of {' or '.join(versions)}")
            command += ["-replace", f"{path}={others[-1]}"]
    if clauses:
        advice = f"to override the workspace, run: !*{shlex.join(command)}"
        print(f"note: cells use {', and '.join(clauses)}; {advice}", file=sys.stderr)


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


def follow(args: list[str]) -> NoReturn:
    """Run the reader's go command, adapt the workspace to it, and end as the command did."""
    status = run(args)
    if status < 0:
        os.kill(os.getpid(), -status)
    if status != 0:
        sys.exit(status)

    directory, words = split_directory(args)
    is_own = directory == pathlib.Path.cwd() and not any(re.match("--?modfile", word) for word in words)
    if words[:1] == ["get"] and is_own:
        try:
            update_pins(words[1:])
        except subprocess.SubprocessError as e:
            sys.exit(f"cells may not get that version: {getattr(e, 'stderr', None) or e}")
        sys.exit(0)

    # If the workspace does not load, the next cell reports it.
    with contextlib.suppress(subprocess.SubprocessError):
        added = added_by_use(directory, words[2:]) if words[:2] == ["work", "use"] else []
        use_own_logbook(added)
        update_pins([])
        note_differences(added)
    sys.exit(0)


def add_modules(go_mod: pathlib.Path | None, go_work: pathlib.Path | None) -> None:
    """Add a module, with the rest of its own workspace, unless it is Logbook."""
    modules = {go_mod.parent} if go_mod else set()
    logbook = read_module(ROOT)["Module"]["Path"]
    if go_work:
        base = go_work.parent
        workspace = json.loads(query("work", "edit", "-json", str(go_work)))
        used = {(base / use["DiskPath"]).resolve() for use in workspace["Use"] or []}
        if modules <= used:
            modules = used
            for rule in workspace.get("Replace") or []:
                if rule["Old"]["Path"] != logbook:
                    query("work", "edit", "-replace", f"{format_source(base, rule['Old'])}={format_source(base, rule['New'])}")

    for module in sorted(modules):
        if read_module(module)["Module"]["Path"] != logbook:
            use_own_logbook([module])
            query("work", "edit", "-use", str(module))
    query("work", "use")  # raises the workspace's version of Go to that of the modules
    query("mod", "graph")  # fails unless their requirements can be loaded together


def find_above(directory: pathlib.Path, name: str) -> pathlib.Path | None:
    """Return the nearest file of that name. Unlike go env, this works for a file that is broken."""
    files = (parent / name for parent in (directory, *directory.parents))
    return next((file for file in files if os.path.isfile(file)), None)


def adopt(directory: pathlib.Path) -> None:
    """Add the module that a directory is in. If that breaks the workspace, leave it out and say why."""
    go_mod, go_work = find_above(directory, "go.mod"), find_above(directory, "go.work")
    nearest = go_mod or go_work
    if not nearest or (nearest.parent == ROOT and not go_work):
        return

    workspace = pathlib.Path(os.environ["GOWORK"])
    before = workspace.read_bytes()
    try:
        add_modules(go_mod, go_work)
    except subprocess.SubprocessError as e:
        workspace.write_bytes(before)
        if nearest.parent != ROOT:
            leave_out(nearest, " ".join(str(getattr(e, "stderr", None) or e).split()))


def leave_out(file: pathlib.Path, error: str) -> None:
    """Write the files from which the kernel tells the reader that cells lack a module.

    Notebook tests ignore the note, by a pattern in internal/notebook/nbtest/expect.
    """
    reason = f"cells run without {file} ({error}); correct that, and restart the kernel"
    pathlib.Path("note.txt").write_text(f"note: {reason}\n", "utf-8")

    text = file.read_text("utf-8-sig", errors="replace")
    if module := re.search(r'^\s*module\s+"?([^\s"]+)', text, re.M):
        pathlib.Path("left-out.txt").write_text(f"{module[1]}\n{reason}", "utf-8")


def main() -> None:
    command, *args = sys.argv[1:]
    if command == "go":
        follow(args)
    adopt(pathlib.Path(args[0]).resolve())


if __name__ == "__main__":
    main()
