"""Finds the pictures that a notebook's Markdown cells link to, for convert.py."""

import base64
import html
import mimetypes
import os
import pathlib
import re
from collections.abc import Callable
from urllib.parse import quote, unquote, urlsplit

import nbformat

# Matches code, in which nothing is a link, or else an address and what precedes it.
LINK = re.compile(
    r"""
    (?P<fence>```+|~~~+) (?s:.*?) (?P=fence) | (?P<ticks>`+) .*? (?P=ticks)
    | (?P<head>
        !\[ (?:[^][]|\[[^]]*\])* \]\(\s*                  # a picture
        | \]\( (?=<?attachment:)                          # a link to an attachment
        | ^[ ]{0,3} \[[^]^]+\]: [ ]*                      # the definition of a reference
        | (?i: <img\s [^>]*? (?<![\w-]) src ) \s*=\s*     # HTML
    )
    (?P<address> <[^>\n]*> | "[^"]*" | '[^']*' | (?:[^\s()>]|\([^\s()]*\))+ )
    """,
    re.VERBOSE | re.MULTILINE,
)
ATTACHMENT = "attachment:"


class MissingAttachment(Exception):
    """A cell links to an attachment that it does not have."""


def replace_addresses(markdown: str, replace: Callable[[str], str]) -> str:
    """Return markdown with other addresses for its pictures."""

    def replace_link(match: re.Match[str]) -> str:
        if not match["head"]:
            return match[0]
        written = match["address"]
        address = written[1:-1] if written[0] in "<\"'" else written
        return match["head"] + written.replace(address, replace(address), 1)

    return LINK.sub(replace_link, markdown)


def names(address: str) -> list[str]:
    """Return the names that an address may stand for, since not every editor escapes them."""
    return [unquote(html.unescape(address)), address]


def detach(cell: nbformat.NotebookNode, number: int, directory: str) -> dict[str, bytes]:
    """Take the attachments out of a cell, link to them in directory, and return them by their new names.

    Several cells can have an attachment image.png, so the new names have the cell's number.
    """
    attachments = cell.pop("attachments", {})
    files = {}

    def replace(address: str) -> str:
        if not address.startswith(ATTACHMENT):
            return address
        name = next((name for name in names(address.removeprefix(ATTACHMENT)) if attachments.get(name)), None)
        if name is None:
            raise MissingAttachment(address)

        kind, data = next(iter(attachments[name].items()))
        file = f"attachment_{number}_{list(attachments).index(name)}{mimetypes.guess_extension(kind) or '.bin'}"
        files[file] = data.encode() if data.lstrip().startswith("<") else base64.b64decode(data)
        return quote(os.path.join(directory, file))

    cell.source = replace_addresses(cell.source, replace)
    return files


def find_file(address: str, directory: pathlib.Path) -> pathlib.Path | None:
    """Return the file that an address relative to directory leads to."""
    if re.match(r"/|\w+:", address):
        return None
    paths = [directory / name for name in (*names(address), unquote(urlsplit(address).path))]
    return next((pathlib.Path(os.path.abspath(path)) for path in paths if os.path.isfile(path)), None)


def relink(cell: nbformat.NotebookNode, source: pathlib.Path, target: pathlib.Path) -> None:
    """Make a cell's links to files, which are relative to the directory source, relative to target."""

    def replace(address: str) -> str:
        file = find_file(address, source)
        return quote(os.path.relpath(file, target)) if file else address

    cell.source = replace_addresses(cell.source, replace)


def data_address(name: str, data: bytes) -> str:
    return f"data:{mimetypes.guess_file_type(name)[0] or ''};base64,{base64.b64encode(data).decode()}"
