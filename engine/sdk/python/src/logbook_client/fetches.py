"""Concurrent long-poll fetches for many partitions."""

import selectors
import time
from collections import deque
from collections.abc import Iterable, Mapping
from typing import Any

from .client import MAX_FETCH_WAIT, MAX_IN_FLIGHT, Client
from .connection import Connection
from .errors import BrokerError, LogbookError, Unreachable

Partition = tuple[str, int]
ConnectionKey = tuple[str, int]  # a leader's address and a connection index

# Lower bound on a partition's share of max_bytes in a long poll. It can be small, because a partition with more data
# is then read with Client.fetch.
MIN_FETCH_BYTES = 16 << 10

# While some partitions have records ready, the others are polled at this interval, in seconds.
POLL_INTERVAL = 0.1


class Fetch:
    """A fetch request for one partition, and its response."""

    __slots__ = ("partition", "offset", "until", "max_bytes", "state", "reply")

    def __init__(self, partition: Partition, offset: int, until: float, max_bytes: int) -> None:
        self.partition = partition
        self.offset = offset
        self.until = until  # when the long poll expires
        self.max_bytes = max_bytes
        self.state = IN_FLIGHT
        self.reply: dict[str, Any] | None = None  # set if the response was not empty


IN_FLIGHT, EMPTY, READY = range(3)


class Fetches:
    """Keeps one fetch in flight per partition, using one connection per leader for every 256 requests.

    Leaders respond when records arrive, so one wait covers all partitions, which are served in response order. After an
    error, a partition becomes ready without a response, and the caller falls back to ``Client.fetch``, which retries or
    raises. Not thread-safe.
    """

    def __init__(self, client: Client) -> None:
        self._client = client
        self._connections: dict[ConnectionKey, tuple[Connection, dict[int, Fetch]]] = {}  # each with its in-flight requests by id
        self._last: dict[Partition, Fetch] = {}
        self._ready: deque[Fetch] = deque()
        self._last_scan = 0.0  # when send_fetches last scanned all partitions

    def send_fetches(self, positions: Mapping[Partition, int], began: float, deadline: float, max_bytes: int) -> bool:
        """Send a fetch for each partition that needs one.

        Return ``False`` if the deadline has passed and every partition has reported no records since ``began``.
        """
        now = time.monotonic()
        if self._ready and now < self._last_scan + POLL_INTERVAL:
            return True
        self._last_scan = now
        wait = int(1000 * max(0.0, min(deadline - now, MAX_FETCH_WAIT))) / 1000
        limit = min(max_bytes, max(MIN_FETCH_BYTES, max_bytes // max(1, len(positions))))
        wanted: dict[ConnectionKey, list[Fetch]] = {}
        described: set[str] = set()  # topics whose metadata was already requested
        complete = wait == 0
        for partition, offset in positions.items():
            last = self._last.get(partition)
            if last is not None and last.offset == offset:
                if last.state == EMPTY and wait == 0 and last.until >= began:
                    continue
                complete = False
                if last.state == READY or last.state == IN_FLIGHT and (wait > 0 or last.until <= deadline):
                    continue
            complete = False
            address = self._client._known_leader(*partition)
            if address is None and partition[0] not in described:
                described.add(partition[0])
                try:
                    address = self._client._leader(*partition)
                except BrokerError:
                    self.queue_direct_fetch(partition, offset)
            if address is not None:
                self._last[partition] = fetch = Fetch(partition, offset, min(now + wait, deadline), limit)
                key = address, 0
                while len(wanted.get(key, ())) + len(self._connections[key][1] if key in self._connections else ()) >= MAX_IN_FLIGHT:
                    key = address, key[1] + 1
                wanted.setdefault(key, []).append(fetch)
        for key, fetches in wanted.items():
            self._send(key, fetches, wait)
        return not complete

    def _send(self, key: ConnectionKey, fetches: list[Fetch], wait: float) -> None:
        try:
            if key not in self._connections:
                self._connections[key] = self._client._connect(key[0]), {}
            connection, in_flight = self._connections[key]
            requests = [("fetch", self._client._fetch_request(*f.partition, f.offset, wait, f.max_bytes)) for f in fetches]
            in_flight.update(zip(connection.send_requests(requests), fetches))
            self._receive(key)
        except LogbookError:
            self._drop_connection(key, fetches)

    def _receive(self, key: ConnectionKey) -> None:
        """Process the responses that have arrived on a connection."""
        connection, in_flight = self._connections[key]
        for envelope in connection.poll_responses():
            fetch = in_flight.pop(envelope.get("id", 0), None)
            if fetch is None or self._last.get(fetch.partition) is not fetch:
                continue  # superseded by a later request
            reply = envelope.get("payload")
            if envelope["type"] != "fetch" or not isinstance(reply, dict):
                self.queue_direct_fetch(fetch.partition, fetch.offset)
            elif reply.get("records") or reply.get("next_offset") != fetch.offset or self._client._record_epochs(*fetch.partition, reply):
                fetch.state, fetch.reply = READY, reply
                self._ready.append(fetch)
            else:
                fetch.state = EMPTY
        late = time.monotonic() - self._client.timeout
        if connection.broken or connection.last_received < late and any(f.until < late for f in in_flight.values()):
            raise Unreachable(f"{key[0]} is not responding")

    def _drop_connection(self, key: ConnectionKey, fetches: Iterable[Fetch] = ()) -> None:
        """Discard a failed connection, and queue one of its partitions for a direct fetch, which finds the new leader."""
        lost: list[Fetch] = []
        if key in self._connections:
            connection, in_flight = self._connections.pop(key)
            connection.close()
            lost += in_flight.values()
        queued = False
        for fetch in [*lost, *fetches]:
            if self._last.get(fetch.partition) is fetch and fetch.state == IN_FLIGHT:
                del self._last[fetch.partition]
                if not queued:
                    self.queue_direct_fetch(fetch.partition, fetch.offset)
                queued = True

    def queue_direct_fetch(self, partition: Partition, offset: int) -> None:
        """Queue a partition to be read with ``Client.fetch``."""
        fetch = Fetch(partition, offset, 0.0, 0)
        fetch.state = READY
        self._ready.append(fetch)
        self._last[partition] = fetch

    def next_ready(self, wait: float) -> Fetch | None:
        """Return the next ready fetch, waiting up to ``wait`` seconds."""
        if not self._ready and any(self._last.get(f.partition) is f for _, in_flight in self._connections.values() for f in in_flight.values()):
            try:
                with selectors.DefaultSelector() as selector:
                    for connection, _ in self._connections.values():
                        selector.register(connection.fileno(), selectors.EVENT_READ)
                    selector.select(wait)
            except (OSError, ValueError):
                pass  # a connection is closed; _receive detects which
        for key in list(self._connections):
            try:
                self._receive(key)
            except LogbookError:
                self._drop_connection(key)
        while self._ready:
            fetch = self._ready.popleft()
            if self._last.get(fetch.partition) is fetch:
                del self._last[fetch.partition]
                return fetch
        return None

    def reset(self) -> None:
        """Discard all connections and state, because an interrupt may have lost responses."""
        for connection, _ in self._connections.values():
            connection.close()
        self._connections.clear()
        self._last.clear()
        self._ready.clear()
