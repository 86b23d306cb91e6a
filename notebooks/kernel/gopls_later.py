"""Stands in for gopls, the language server, while that is being built.

    gopls_later.py GOPLS -listen unix;SOCKET

The kernel starts its language server only once, at startup. Until the file GOPLS exists, this program returns empty
completions. Then it starts gopls, replays the kernel's messages so far, and acts as a proxy.
"""

import json
import os
import socket
import subprocess
import sys
import threading
from typing import IO, Any, cast


def read(stream: IO[bytes]) -> bytes:
    """Read a message of the language server protocol, with its header. The result is empty at EOF."""
    header = b""
    while not header.endswith(b"\r\n\r\n"):
        byte = stream.read(1)
        if not byte:
            return b""
        header += byte
    length = next(int(line.partition(b":")[2]) for line in header.split(b"\r\n") if line.lower().startswith(b"content-length"))
    return header + stream.read(length)


def pass_on(source: IO[bytes], target: IO[bytes]) -> None:
    """Copy messages until one side ends."""
    while message := read(source):
        target.write(message)
        target.flush()


def serve(kernel: IO[bytes], gopls: str) -> None:
    """Serve the kernel until it disconnects."""
    said: list[bytes] = []
    while not os.path.exists(gopls):
        message = read(kernel)
        if not message:
            return
        request = json.loads(message.partition(b"\r\n\r\n")[2])
        if "id" not in request or request.get("method") == "initialize":
            said.append(message)
        if "id" in request and "method" in request:
            result: dict[str, Any] | None = {"capabilities": {}} if request["method"] == "initialize" else None
            reply = json.dumps({"jsonrpc": "2.0", "id": request["id"], "result": result}).encode()
            kernel.write(b"Content-Length: %d\r\n\r\n%s" % (len(reply), reply))
            kernel.flush()
    with subprocess.Popen([gopls, "serve"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        assert server.stdin is not None and server.stdout is not None
        for i, message in enumerate(said):
            server.stdin.write(message)
            server.stdin.flush()
            # Discard gopls's response to initialize, which this program has already answered.
            while i == 0 and b'"capabilities"' not in read(server.stdout):
                pass
        threading.Thread(target=pass_on, args=(server.stdout, kernel), daemon=True).start()
        pass_on(kernel, server.stdin)
        server.terminate()


def main() -> None:
    gopls, _, address = sys.argv[1:]
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(address.removeprefix("unix;"))
        listener.listen()
        connection, _ = listener.accept()
        with connection, connection.makefile("rwb") as kernel:
            serve(cast("IO[bytes]", kernel), gopls)


if __name__ == "__main__":
    main()
