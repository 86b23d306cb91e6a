"""Wire framing: a four-byte big-endian length followed by that many bytes of JSON."""

import json
import os
import socket
import ssl
import struct
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from .errors import BrokerError, ProtocolError, Unreachable

VERSION = 1
MAX_FRAME = 128 << 20


def encode_frame(request_id: int, kind: str, payload: Any) -> bytes:
    """Encode a request."""
    envelope = {"v": VERSION, "id": request_id, "type": kind, "payload": payload}
    body = json.dumps(envelope, separators=(",", ":")).encode()
    if kind == "hello":
        body += b"\n"  # makes an HTTP server respond, so that a wrong port can be diagnosed
    return struct.pack(">I", len(body)) + body


def decode_frame(body: bytes) -> dict[str, Any]:
    """Decode a frame's bytes. Integers stay exact, however large."""
    try:
        envelope = json.loads(body)
    except (ValueError, RecursionError) as e:
        raise ProtocolError(f"invalid JSON in a frame: {e}") from e
    if not isinstance(envelope, dict) or envelope.get("v") != VERSION or not isinstance(envelope.get("type"), str):
        raise ProtocolError("the frame is not a version 1 envelope")
    return envelope


# Handshake timeout in seconds. It is short because a hung broker still accepts TCP connections.
HELLO_TIMEOUT = 2.0


def describe_mismatch(head: bytes) -> str:
    """Guess the peer's protocol from four bytes that are not a valid frame length."""
    if head == b"HTTP":
        return "this is an HTTP server, not a broker; use the port from LOGBOOK_BROKER_PORT (default 9400)"
    if head[:2] == b"\x15\x03":
        return "the server requires TLS; pass tls=True or an ssl.SSLContext"
    if all(32 <= b < 127 for b in head):
        return f"unexpected text response starting with {head.decode()!r}; this may be an HTTP server"
    (length,) = struct.unpack(">I", head)
    return f"frame size {length} exceeds the limit of {MAX_FRAME} bytes; this may not be a Logbook broker"


class Connection:
    """A connection to one broker. ``call`` is synchronous; ``send_requests`` and ``poll_responses`` pipeline requests."""

    def __init__(
        self,
        address: str,
        timeout: float,
        token: str = "",
        tls: ssl.SSLContext | None = None,
        name: str = "logbook python client",
        user: str = "",
    ) -> None:
        host, _, port = address.rpartition(":")
        host = host.strip("[]")
        self.address = address
        self._timeout = timeout
        self._lock = threading.Lock()
        self._next = 0
        self._broken = False
        self._process = os.getpid()
        self._unread = bytearray()  # partial frame buffered by poll_responses
        self.last_received = time.monotonic()  # when poll_responses last received data
        try:
            self._socket = socket.create_connection((host, int(port)), timeout)
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if tls is not None:
                self._socket = tls.wrap_socket(self._socket, server_hostname=host)
        except ssl.SSLError as e:
            self.close()
            raise ProtocolError(f"TLS handshake with {address} failed: {e}; check that the port uses TLS and its certificate is trusted") from e
        except (OSError, ValueError) as e:
            raise Unreachable(f"cannot connect to {address}: {e}") from e
        try:
            self._timeout = min(timeout, HELLO_TIMEOUT)
            self.call("hello", {"client": name, "user": user, "token": token} if user else {"client": name, "token": token})
            self._timeout = timeout
        except Unreachable as e:
            self.close()
            if isinstance(e.__cause__, ConnectionError):  # a Kafka listener disconnects on a native handshake
                raise Unreachable(f"{e}; check that this is the port from LOGBOOK_BROKER_PORT (default 9400)") from e.__cause__
            raise
        except BaseException:
            self.close()
            raise

    def call(self, kind: str, payload: Any, extra: float = 0.0) -> dict[str, Any]:
        """Send a request and return the response payload. ``extra`` adds the request's own wait time to the timeout."""
        with self._lock:
            if self._broken:
                raise Unreachable(f"the connection to {self.address} is closed")
            self._next += 1
            request_id = self._next
            with self._close_on_error():
                self._socket.settimeout(self._timeout + extra)
                try:
                    self._socket.sendall(encode_frame(request_id, kind, payload))
                except OSError:
                    reply = self._read()  # the broker may have sent an error before disconnecting
                    if reply["type"] != "error":
                        raise
                else:
                    reply = self._read()
        if reply["type"] == "error":
            if reply.get("id") != request_id:
                self.close()  # a connection-level error: the broker is disconnecting
            raise BrokerError(reply.get("payload") or {})
        if reply.get("id") != request_id or reply["type"] != kind:
            self.close()
            raise ProtocolError(f"unexpected {reply['type']} response to a {kind} request")
        payload = reply.get("payload")
        return payload if isinstance(payload, dict) else {}

    def call_all(self, kind: str, payloads: Sequence[Any]) -> list[dict[str, Any] | None]:
        """Pipeline requests of one type and return their response payloads, with ``None`` for each failure."""
        with self._lock, self._close_on_error():
            ids = self.send_requests([(kind, payload) for payload in payloads])
            replies = {r.get("id"): r for r in (self._read() for _ in ids)}
        return [replies[i].get("payload") if i in replies and replies[i]["type"] == kind else None for i in ids]

    # Pipelining. Use these methods from one thread, and do not mix them with ``call``.

    def send_requests(self, requests: Sequence[tuple[str, Any]]) -> list[int]:
        """Send requests without waiting and return their ids. Responses may arrive in any order."""
        ids = range(self._next + 1, self._next + 1 + len(requests))
        self._next = ids.stop - 1
        frames = b"".join(encode_frame(i, kind, payload) for i, (kind, payload) in zip(ids, requests))
        with self._close_on_error():
            self._socket.settimeout(self._timeout)
            self._socket.sendall(frames)
        return list(ids)

    def poll_responses(self) -> list[dict[str, Any]]:
        """Return the frames received so far without blocking, including those that preceded a connection failure."""
        frames: list[dict[str, Any]] = []
        try:
            self._socket.settimeout(0)
            while True:
                part = self._socket.recv(1 << 16)
                if not part:
                    raise ConnectionError("the broker closed it")
                self.last_received = time.monotonic()
                self._unread += part
                at = 0
                while len(self._unread) >= at + 4:
                    length = self._length(bytes(self._unread[at : at + 4]))
                    if len(self._unread) < at + 4 + length:
                        break
                    frames.append(decode_frame(bytes(self._unread[at + 4 : at + 4 + length])))
                    at += 4 + length
                del self._unread[:at]
        except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
            pass  # no more data for now
        except (OSError, ProtocolError):
            self._drop()
        except BaseException:
            self._drop()  # part of a response may be lost
            raise
        return frames

    def fileno(self) -> int:
        """Return the socket's file descriptor, or -1 if it is closed."""
        return self._socket.fileno()

    @contextmanager
    def _close_on_error(self) -> Iterator[None]:
        """Close the connection on any exception, because a frame may be partly sent or read."""
        try:
            yield
        except OSError as e:
            self._drop()
            raise Unreachable(f"the connection to {self.address} broke: {e}") from e
        except BaseException:
            self._drop()
            raise

    def _read(self) -> dict[str, Any]:
        return decode_frame(self._read_exactly(self._length(self._read_exactly(4))))

    def _length(self, head: bytes) -> int:
        """Decode and validate a frame's length prefix."""
        (length,) = struct.unpack(">I", head)
        if length > MAX_FRAME:
            raise ProtocolError(f"{self.address}: {describe_mismatch(head)}")
        return int(length)

    def _read_exactly(self, n: int) -> bytes:
        parts: list[bytes] = []
        while n > 0:
            part = self._socket.recv(min(n, 1 << 20))
            if not part:
                raise ConnectionError("the broker closed it")
            parts.append(part)
            n -= len(part)
        return b"".join(parts)

    def _drop(self) -> None:
        self._broken = True
        self._socket.close()

    @property
    def broken(self) -> bool:
        """Whether the connection is unusable, because it failed or was inherited through a fork."""
        return self._broken or os.getpid() != self._process

    def close(self) -> None:
        """Close the connection. A call in progress fails."""
        self._broken = True
        try:
            if os.getpid() == self._process:  # a shutdown in a forked child would also disconnect the parent
                self._socket.shutdown(socket.SHUT_RDWR)
        except (OSError, AttributeError):
            pass
        if hasattr(self, "_socket"):
            self._socket.close()
