"""Chooses how a headless client connects to its kernel."""

import contextlib
import os
import socket
import tempfile
from collections.abc import Iterator

MAX_SOCKET_PATH = 103  # bytes, on macOS; Linux allows 107


def can_bind(path: str) -> bool:
    """Report whether the kernel can listen on a Unix socket at path."""
    try:
        if len(path.encode()) > MAX_SOCKET_PATH:
            return False
        with socket.socket(socket.AF_UNIX) as probe:
            probe.bind(path)
    except (OSError, UnicodeError):  # the kernel's connection file holds only UTF-8
        return False

    os.remove(path)
    return True


@contextlib.contextmanager
def private_sockets() -> Iterator[dict[str, str]]:
    """Yield the settings of a KernelManager for Unix sockets, or none if they are not available.

    Jupyter releases its TCP ports before the kernel binds them, so another process can take one.
    """
    with tempfile.TemporaryDirectory(prefix="logbook-") as sockets:
        prefix = os.path.join(sockets, "ipc")
        yield {"transport": "ipc", "ip": prefix} if can_bind(prefix + "-1") else {}  # Jupyter appends -1 to -5
