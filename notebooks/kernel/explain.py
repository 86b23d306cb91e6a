"""Rewrites the errors of a cell's build for the reader: each message above its source line, and a hint after the first.

bin/go runs it in GoNB's temporary directory, with the go command's output on standard input. GoNB itself would print six
lines of source above each message, and count a tab as one column.
"""

import dataclasses
import os
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
# bin/go saves the source of each successful build in this file, and then removes CONFLICT.
COMPILED = "compiled.txt"
# This file exists after a build that failed in a remembered declaration.
CONFLICT = ".conflict"
RESTART = "Make the change in every cell, and then choose Kernel > Restart Kernel and Run All Cells."


@dataclasses.dataclass
class Error:
    """A line of the go command's output, with the indented lines that follow it."""

    message: str
    lines: list[str] = dataclasses.field(default_factory=list)  # of the source file; empty if the error is not in a cell
    row: int = 0  # counted from 0
    column: int = 0  # counted from 0, in characters

    def declaration(self) -> list[str]:
        """The lines of the top-level declaration that contains the error."""
        starts = [i for i, line in enumerate(self.lines) if re.match(r"(func|type|var|const|import)\b", line)]
        first = max((i for i in starts if i <= self.row), default=self.row)
        return self.lines[first : min((i for i in starts if i > self.row), default=len(self.lines))]

    def function(self) -> str:
        """The name of the function that contains the error, or "" for main and for other declarations."""
        found = re.match(r"func (?:\(.*?\) )?(\w+)", "".join(self.declaration()[:1]))
        return found[1] if found and found[1] != "main" else ""

    def render(self) -> str:
        """The message, the source line and a caret."""
        if not self.lines:
            return self.message
        line = self.lines[self.row]
        before = line[: self.column].lstrip().expandtabs(4)
        place = f"in {self.function()}: " if self.function() else ""
        return f"{place}{self.message}\n    {line.strip().expandtabs(4)}\n    {' ' * len(before)}^"


def parse(output: str, directory: pathlib.Path) -> list[Error]:
    """Return the errors, without those that only follow from an undefined name."""
    errors: list[Error] = []
    for text in re.findall(r"^\S.*(?:\n[\t ].*)*", output, re.M):
        if re.match(r"# \[*gonb_", text) or "unknown type" in text:
            continue
        error = Error(text)
        if at := re.match(r"(?:\./)?(main(?:_test)?\.go):(\d+):(\d+): (.*)", text, re.S):
            lines, row = (directory / at[1]).read_text(encoding="utf-8", errors="replace").split("\n"), int(at[2]) - 1
            if row < len(lines):
                column = len(lines[row].encode()[: int(at[3]) - 1].decode(errors="replace"))  # the compiler counts bytes
                # GoNB would replace a message that mentions a line of its file with an excerpt.
                error = Error(re.sub(r"(\./)?main(_test)?\.go:\d+(:\d+)?", "another line", at[4]), lines, row, column)
        if not (error.message.startswith("undefined: ") and any(e.message == error.message for e in errors)):
            errors.append(error)
    return errors


def is_package(name: str) -> bool:
    """Whether the standard library or the engine has a package of that name."""
    goroot = subprocess.run([os.environ.get("LOGBOOK_GO", "go"), "env", "GOROOT"], capture_output=True, text=True).stdout.strip()
    return any(p.is_dir() for top in (pathlib.Path(goroot, "src"), ROOT / "engine") for depth in range(3) for p in top.glob("*/" * depth + name))


def hint(errors: list[Error], directory: pathlib.Path) -> str:
    """Return advice for the most likely cause of the errors, or ""."""
    compiled = (directory / COMPILED).read_text(encoding="utf-8", errors="replace") if (directory / COMPILED).exists() else ""
    for e in errors:
        source = "\n".join(e.declaration()).strip()
        if source and not source.startswith(("func main(", "import")) and source in compiled:
            (directory / CONFLICT).touch()
            what = e.function() or "this declaration"
            return f"{what} compiled before this edit. If it is in another cell, the kernel remembers the version that you last ran. {RESTART}"
    for e in errors:
        if e.lines and (undefined := re.fullmatch(r"undefined: (\w+)", e.message)):
            name = undefined[1]
            member = re.match(r"\.([A-Z]\w*)", e.lines[e.row][e.column + len(name) :])
            if member and is_package(name):
                return f"no package {name} has {member[1]}. Is it spelt right?"
            if member:
                return (
                    f"is {name} a package? Check its name. If a cell above declares it, run that cell first. "
                    "Variables declared below %% are local to their cell."
                )
            return f"if a cell above declares {name}, run that cell first (Run > Run All Above Selected Cell). Variables declared below %% are local to their cell."
    if (directory / CONFLICT).exists():
        return f"an earlier edit did not compile, so the kernel still remembers the version before it. {RESTART}"
    return ""


def explain(output: str, directory: pathlib.Path) -> str:
    """Rewrite the output of a failed build."""
    errors = parse(output, directory)
    parts = [e.render() for e in errors]
    if advice := hint(errors, directory):
        parts.insert(1, "Hint: " + advice)
    return "\n".join(parts) or output


if __name__ == "__main__":
    sys.stdout.buffer.write(explain(sys.stdin.buffer.read().decode(errors="replace"), pathlib.Path()).encode() + b"\n")
