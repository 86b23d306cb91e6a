"""A proxy in front of each broker that delays, holds or redirects frames, but alters none."""

import asyncio
import collections
import contextlib
import math
import struct
import threading
import time
from collections.abc import Awaitable, Callable

HOST = "127.0.0.1"
LATENCY = 0.01  # seconds in each direction, which keeps several requests in flight

# API keys.
PRODUCE = 0
OFFSET_FETCH = 9

Stream = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Proxy:
    """Forwards each advertised port to a broker's port, on a thread of its own."""

    def __init__(self, routes: dict[int, int]) -> None:
        self.routes = routes
        self.connections: set[Connection] = set()

        # While the limit is finite, each connection passes on only that many Produce requests.
        # From its first one on, it holds all responses.
        self.produce_limit = math.inf
        # How many of each client's next OffsetFetch requests go to the wrong broker.
        self.misdirect: collections.Counter[str] = collections.Counter()

        self._listening = threading.Event()
        self._closed = False
        self._thread = threading.Thread(target=lambda: asyncio.run(self._serve()))

    def __enter__(self) -> Proxy:
        self._thread.start()
        assert self._listening.wait(30), f"the proxy cannot listen on ports {list(self.routes)}"
        return self

    def __exit__(self, *_: object) -> None:
        self._closed = True
        self._thread.join()

    def held(self) -> list[Connection]:
        """Return the connections whose responses `produce_limit` holds."""
        return [c for c in self.connections.copy() if c.produces and not c.broken]

    async def _serve(self) -> None:
        servers = [await asyncio.start_server(self._accept, HOST, port) for port in self.routes]
        self._listening.set()

        await until(lambda: self._closed)
        for server in servers:
            server.close()

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        port = self.routes[writer.get_extra_info("sockname")[1]]
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
            broker = await asyncio.open_connection(HOST, port)
            await Connection(self, port, (reader, writer), broker).run()


class Connection:
    """A client's connection to a broker."""

    def __init__(self, proxy: Proxy, port: int, client: Stream, broker: Stream) -> None:
        self.client_id = ""
        self.produces = 0  # requests that have counted against the limit
        self.broken = False  # setting it closes a held connection, and drops what it holds
        self._proxy = proxy
        self._port = port
        self._from_client, self._to_client = client
        self._from_broker, self._to_broker = broker
        self._unanswered = 0

    async def run(self) -> None:
        self._proxy.connections.add(self)
        directions = [
            asyncio.create_task(delay(self._from_client, self._request)),
            asyncio.create_task(delay(self._from_broker, self._response)),
        ]
        try:
            await asyncio.wait(directions, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in directions:
                task.cancel()
            self._to_broker.close()
            self._proxy.connections.remove(self)

    async def _request(self, frame: bytes) -> None:
        key, length = struct.unpack_from(">4xh6xh", frame)
        self.client_id = frame[14 : 14 + length].decode()

        if key == OFFSET_FETCH and self._proxy.misdirect[self.client_id] > 0:
            await self._ask_another_broker(frame)
            self._proxy.misdirect[self.client_id] -= 1
            return
        if key == PRODUCE and self._proxy.produce_limit < math.inf:
            self.produces += 1
            await self._hold(lambda: self.produces <= self._proxy.produce_limit)

        self._unanswered += 1
        self._to_broker.write(frame)

    async def _response(self, frame: bytes) -> None:
        if self.produces:
            await self._hold(lambda: self._proxy.produce_limit == math.inf)
            self.produces = 0

        self._unanswered -= 1
        self._to_client.write(frame)

    async def _hold(self, released: Callable[[], bool]) -> None:
        await until(lambda: self.broken or released())
        if self.broken:
            raise ConnectionAbortedError

    async def _ask_another_broker(self, frame: bytes) -> None:
        await until(lambda: self._unanswered == 0)  # responses must keep their order

        port = min(set(self._proxy.routes.values()) - {self._port})
        reader, writer = await asyncio.open_connection(HOST, port)
        with contextlib.closing(writer):
            writer.write(frame)
            self._to_client.write(await read_frame(reader))


async def delay(source: asyncio.StreamReader, deliver: Callable[[bytes], Awaitable[None]]) -> None:
    """Deliver each frame LATENCY after its arrival, until the connection ends."""
    frames: asyncio.Queue[tuple[bytes, float] | None] = asyncio.Queue()

    async def receive() -> None:
        with contextlib.suppress(OSError, EOFError):
            while True:
                frame = await read_frame(source)
                frames.put_nowait((frame, time.monotonic() + LATENCY))
        frames.put_nowait(None)

    receiver = asyncio.create_task(receive())
    try:
        with contextlib.suppress(OSError, EOFError):
            while item := await frames.get():
                frame, due = item
                await asyncio.sleep(due - time.monotonic())
                await deliver(frame)
    finally:
        receiver.cancel()


async def read_frame(source: asyncio.StreamReader) -> bytes:
    size = await source.readexactly(4)
    return size + await source.readexactly(int.from_bytes(size, "big"))


async def until(condition: Callable[[], bool]) -> None:
    while not condition():
        await asyncio.sleep(0.02)
