"""Broker discovery, redirects and retries."""

import base64
import numbers
import operator
import random
import re
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, SupportsIndex

from .connection import Connection
from .errors import BrokerError, LogbookError, Unreachable
from .sequences import Attempts, SequencePool

# How long records may be routed by an outdated partition count, in seconds.
METADATA_MAX_AGE = 5.0


@dataclass(frozen=True)
class Record:
    """A record with its topic, partition and offset. A ``key`` or ``value`` of ``None`` differs from empty bytes."""

    topic: str
    partition: int
    offset: int
    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...] = field(default=())


@dataclass(frozen=True)
class Produced:
    """The location of a stored batch. ``offset`` is that of its first record."""

    topic: str
    partition: int
    offset: int
    timestamp_ms: int


def to_base64(b: bytes | None) -> str | None:
    """Encode bytes for the wire, preserving ``None``."""
    return None if b is None else base64.b64encode(b).decode()


def from_base64(s: str | None) -> bytes | None:
    """The inverse of ``to_base64``."""
    return None if s is None else base64.b64decode(s)


def check_text(what: str, value: object, secret: bool = False) -> None:
    """Raise unless ``value`` is a valid Unicode string. ``secret`` keeps the value out of the error."""
    if not isinstance(value, str):
        raise TypeError(f"{what} must be a string, not {type(value).__name__ if secret else repr(value)}")
    if any("\ud800" <= c <= "\udfff" for c in value):  # lone surrogates come from file names that are not UTF-8, for example
        raise ValueError(f"{what}{'' if secret else f' {value!r}'} contains a lone surrogate")


def as_int(what: str, value: object, minimum: int | None = None) -> int:
    """Convert an integer, including types such as NumPy's, to ``int``, and check the optional minimum."""
    if isinstance(value, bool) or not isinstance(value, SupportsIndex):
        raise TypeError(f"{what} must be an integer, not {value!r}")
    number = operator.index(value)
    if minimum is not None and number < minimum:
        raise ValueError(f"{what} is {number}; it must be at least {minimum}")
    return number


def partition_number(topic: str, partition: object) -> int:
    """Validate a topic and partition, and return the partition as an ``int``."""
    check_text("the topic name", topic)
    number = as_int("a partition", partition)
    if number < 0:
        raise ValueError(f"invalid partition {number} of {topic}: it must not be negative")
    return number


def check_seconds(what: str, value: object) -> None:
    """Raise unless ``value`` is a real number other than NaN."""
    if not isinstance(value, numbers.Real) or value != value:
        raise TypeError(f"{what} must be a number of seconds, not {value!r}")


# Maximum long-poll time of a fetch, in seconds. It adds to the time needed to detect a hung broker.
MAX_FETCH_WAIT = 5.0

# The longest pause between retries, in seconds.
MAX_BACKOFF = 1.0

# Replaces an infinite timeout, which sockets do not accept. In seconds.
MAX_TIMEOUT = 1e6

# The number of requests per connection that a broker serves concurrently.
MAX_IN_FLIGHT = 256

# Describes timestamp arguments in errors, because passing time.time() is a common mistake.
TIMESTAMP_LABEL = "the timestamp (milliseconds since 1970, as in int(time.time() * 1000))"

_HOST_PORT = re.compile(r"(\[[0-9A-Fa-f:.%]+\]|[^\s:/@?\[\]=]+):([0-9]+)")


def addresses(brokers: str | Sequence[str]) -> list[str]:
    """Parse a list or comma-separated string of addresses, each ``host:port`` or ``logbook://host:port/``.

    Validating them here keeps a typo from looking like an unreachable broker.
    """
    given = re.split(r"[\s,;]+", brokers) if isinstance(brokers, str) else brokers
    if not isinstance(given, (list, tuple, set, frozenset)):
        raise TypeError(f"brokers must be a string like 'host:9400,other:9400', or a list, not {brokers!r}")
    out = []
    for address in given:
        if not isinstance(address, str):
            raise TypeError(f"a broker address must be a string like 'host:9400', not {address!r}")
        where = re.sub("(?i)^logbook://", "", address.strip()).rstrip("/")
        if not where and isinstance(brokers, str):
            continue  # trailing comma
        match = _HOST_PORT.fullmatch(where)
        if not match or not 0 < int(match[2]) < 65536:
            raise ValueError(f"invalid broker address {address!r}; expected host:port, with the port from LOGBOOK_BROKER_PORT (default 9400)")
        out.append(where)
    if not out:
        raise ValueError("no brokers configured; give at least one host:port")
    return out


class Client:
    """A thread-safe client for a Logbook cluster.

    ``brokers`` holds the bootstrap addresses (host:port), as a list or a comma-separated string. ``timeout`` limits one
    attempt and ``patience`` limits the total retry time, both in seconds. Authenticate with a ``token``, or with a ``user``
    and ``password``. Without ``tls``, credentials are sent in plain text.
    """

    def __init__(
        self,
        brokers: str | Sequence[str],
        *,
        timeout: float = 10.0,
        patience: float = 30.0,
        token: str = "",
        user: str = "",
        password: str = "",
        tls: ssl.SSLContext | bool | None = None,
    ) -> None:
        for what, seconds, least in (("timeout", timeout, 0.001), ("patience", patience, 0.0)):
            if isinstance(seconds, bool):
                raise TypeError(f"{what} must be a number of seconds, not {seconds!r}")
            check_seconds(what, seconds)
            if not seconds >= least:
                raise ValueError(f"{what} is {seconds!r}; it must be {'more than 0' if least else 'at least 0'}, in seconds")
        self.timeout = min(timeout, MAX_TIMEOUT)
        self.patience = patience
        for what, text in (("token", token), ("user", user), ("password", password)):
            if text:
                check_text(f"the {what}", text, secret=what != "user")
        if tls and tls is not True and not hasattr(tls, "wrap_socket"):
            raise TypeError(f"tls must be True or an ssl.SSLContext, not {tls!r}; for a CA file, use ssl.create_default_context(cafile=...)")
        if password and not user:
            raise ValueError("a password was given without a user")
        if user and token and password:
            raise ValueError("give either a password or a token, not both")
        self._user = user
        self._token = password or token
        self._tls = ssl.create_default_context() if tls is True else tls or None
        self._lock = threading.Lock()
        self._brokers = addresses(brokers)
        self._bootstrap = frozenset(self._brokers)
        self._preferred = 0  # index of the last broker that responded
        self._open: list[Connection] = []
        self._idle: dict[str, list[Connection]] = {}  # open connections that no thread is using
        self._leaders: dict[tuple[str, int], str] = {}
        self._coordinators: dict[str, str] = {}
        self._topics: dict[str, dict[str, Any]] = {}
        self._epochs: dict[tuple[str, int], int] = {}  # highest leader epoch seen
        self._loaded: dict[str, float] = {}  # when each entry of _topics was loaded
        self._reading: set[tuple[str, int]] = set()  # partitions fetched from, in which a newer topic epoch means a recreated topic
        self._recreated: dict[tuple[str, int], int] = {}  # log start offsets of partitions whose topic was recreated
        self._progress: dict[tuple[str, int], tuple[int, int]] = {}  # next offset and leader epoch of the last fetch reply
        self._sequences = SequencePool()
        self._call = threading.local()  # ``began`` is when the thread's current call began
        self._closed = threading.Event()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close all connections. Calls in progress fail."""
        self._closed.set()
        with self._lock:
            connections, self._open = self._open, []
        for c in connections:
            c.close()

    # Requests.

    def metadata(self, *topics: str) -> dict[str, Any]:
        """Describe brokers and topics; without names, all topics."""
        for name in topics:
            check_text("the topic name", name)
        m = self.any_broker("metadata", {"topics": list(topics)})
        addresses = {b["id"]: b["address"] for b in m["brokers"]}
        with self._lock:
            for address in addresses.values():
                if address and address not in self._brokers:
                    self._brokers.append(address)
            for t in m["topics"]:
                self._topics[t["name"]] = t
                self._loaded[t["name"]] = time.monotonic()
                for i, p in enumerate(t["partitions"]):
                    if addresses.get(p["leader"]) and p["epoch"] >= self._epochs.get((t["name"], i), 0):
                        self._leaders[t["name"], i] = addresses[p["leader"]]
        return m

    def create_topic(self, name: str, partitions: int = 1, replication: int = 0, router: str = "") -> None:
        """Create a topic. By default it has one replica per broker, up to three."""
        check_text("the topic name", name)
        counts = {"partitions": as_int("the number of partitions", partitions), "replication": as_int("the number of replicas", replication)}
        self.any_broker("create_topic", {"name": name, **counts, "router": router})

    def topic(self, name: str) -> dict[str, Any]:
        """Describe a topic, from metadata that is at most five seconds old."""
        with self._lock:
            t = self._topics.get(name) if time.monotonic() - self._loaded.get(name, 0.0) < METADATA_MAX_AGE else None
        return t if t is not None else self.metadata(name)["topics"][0]

    def produce(
        self,
        topic: str,
        records: Sequence[Mapping[str, Any]],
        partition: int,
        acks: str = "",
    ) -> Produced:
        """Write records, given as wire-format mappings, to a partition as one batch. Retries within the call store it once."""
        partition = partition_number(topic, partition)
        batch = list(records)
        request = {"topic": topic, "partition": partition, "acks": acks, "records": batch}
        attempts = Attempts()

        def send(fields: dict[str, int]) -> dict[str, Any]:
            attempts.numbered = bool(fields)
            attempts.check()
            return self._on_leader(topic, partition, "produce", {**request, **fields}, attempts=attempts)

        with self._timed_call(), self._sequences.borrow(topic, partition) as sequence:
            r = sequence.send(len(batch), send)
        return Produced(topic, r["partition"], r["offset"], r["timestamp_ms"])

    def fetch(self, topic: str, partition: int, offset: int, wait: float = 0.0, max_bytes: int = 1 << 20) -> tuple[list[Record], int, int]:
        """Read from ``offset``. Return the records, the next offset and the high watermark."""
        partition, offset, max_bytes = partition_number(topic, partition), as_int("an offset", offset), as_int("max_bytes", max_bytes)
        check_seconds("wait", wait)
        wait = min(max(wait, 0.0), 60.0)  # the broker's maximum
        request = self._fetch_request(topic, partition, offset, wait, max_bytes)
        return self._decode_fetch(topic, partition, self.on_leader(topic, partition, "fetch", request, extra=wait))

    def _fetch_request(self, topic: str, partition: int, offset: int, wait: float, max_bytes: int) -> dict[str, Any]:
        """Build a fetch request payload."""
        with self._lock:
            epoch = self._epochs.get((topic, partition), 0)
            progress = self._progress.get((topic, partition))
        # Send the epoch so that a deposed leader cannot answer with a stale log end offset.
        request = {"topic": topic, "partition": partition, "offset": offset, "wait_ms": round(wait * 1000), "max_bytes": max_bytes, "leader_epoch": epoch}
        if progress is not None and progress[0] == offset:
            request["offset_epoch"] = progress[1]  # the broker then reports lost records whose offsets it has reused
        return request

    def _record_epochs(self, topic: str, partition: int, reply: Mapping[str, Any], probe: bool = False) -> bool:
        """Record the epochs of a fetch reply, and report whether the topic was recreated since it was last read."""
        key = topic, partition
        with self._lock:
            if key in self._reading and reply.get("topic_epoch", 0) > self._epochs[key]:
                self._recreated[key] = reply["log_start"]
            self._reading.add(key)
            self._epochs[key] = max(self._epochs.get(key, 0), reply.get("leader_epoch", 0))
            if not probe and reply["next_offset"] <= reply["high_watermark"]:
                self._progress[key] = reply["next_offset"], reply.get("leader_epoch", 0)
            return key in self._recreated

    def _restart_offset(self, topic: str, partition: int, probe: bool = False) -> int | None:
        """Return the offset to restart from if the topic was recreated, or ``None``. Each recreation is reported once.

        ``probe`` first asks the broker for the topic's epoch, which a failed fetch does not return.
        """
        if probe and (topic, partition) in self._reading:
            request = self._fetch_request(topic, partition, self.latest(topic, partition), 0.0, 1)
            request.pop("offset_epoch", None)
            self._record_epochs(topic, partition, self.on_leader(topic, partition, "fetch", request), probe=True)
        with self._lock:
            return self._recreated.pop((topic, partition), None)

    def _begin_reads(self, partitions: Sequence[tuple[str, int]]) -> None:
        """Note the epochs of partitions before their positions are loaded, so that a later recreation is noticed."""
        described = self.metadata(*{topic for topic, _ in partitions})["topics"]
        epochs = {(t["name"], i): p["epoch"] for t in described for i, p in enumerate(t["partitions"])}
        with self._lock:
            for key in partitions:
                self._recreated.pop(key, None)
                self._progress.pop(key, None)
                self._reading.discard(key)
                if key in epochs:
                    self._epochs[key] = max(self._epochs.get(key, 0), epochs[key])
                    self._reading.add(key)

    def _read_epoch(self, partition: tuple[str, int]) -> int | None:
        """Return a leader epoch of the topic that was last read, if one is known."""
        with self._lock:
            return self._epochs[partition] if partition in self._reading else None

    def _decode_fetch(self, topic: str, partition: int, r: Mapping[str, Any]) -> tuple[list[Record], int, int]:
        """Convert a fetch response to the return value of ``fetch``."""
        self._record_epochs(topic, partition, r)
        records = [
            Record(
                topic,
                partition,
                x.get("offset", 0),
                x.get("timestamp_ms", 0),
                from_base64(x.get("key")),
                from_base64(x.get("value")),
                tuple((h["key"], from_base64(h["value"])) for h in x.get("headers") or ()),
            )
            for x in r["records"]
        ]
        return records, r["next_offset"], r["high_watermark"]

    def earliest(self, topic: str, partition: int) -> int:
        """Return the log start offset."""
        return self._list_offsets(topic, partition, "earliest")

    def latest(self, topic: str, partition: int) -> int:
        """Return the offset after the last readable record."""
        return self._list_offsets(topic, partition, "latest")

    def offset_at(self, topic: str, partition: int, timestamp_ms: int) -> int:
        """Return the offset of the first record at or after a timestamp."""
        return self._list_offsets(topic, partition, "time", as_int(TIMESTAMP_LABEL, timestamp_ms))

    def delete_records(self, topic: str, partition: int, before: int) -> int:
        """Delete the fully replicated records below ``before`` and return the new log start offset."""
        partition = partition_number(topic, partition)
        request = {"topic": topic, "partition": partition, "below": as_int("an offset", before)}
        return int(self.on_leader(topic, partition, "delete_records", request)["log_start"])

    def _list_offsets(self, topic: str, partition: int, at: str, timestamp_ms: int = 0) -> int:
        partition = partition_number(topic, partition)
        request = {"topic": topic, "partition": partition, "at": at, "timestamp_ms": timestamp_ms}
        return int(self.on_leader(topic, partition, "list_offsets", request)["offset"])

    def _list_many_offsets(self, partitions: Sequence[tuple[str, int]], at: str) -> dict[tuple[str, int], int]:
        """Look up ``earliest`` or ``latest`` for many partitions without retries, omitting those that fail."""
        leaders: dict[str, list[tuple[str, int]]] = {}
        for topic in {topic for topic, _ in partitions}:
            self.metadata(topic)
        for p in partitions:
            leaders.setdefault(self._known_leader(*p) or "", []).append(p)
        leaders.pop("", None)
        found: dict[tuple[str, int], int] = {}
        for address, led in leaders.items():
            for i in range(0, len(led), MAX_IN_FLIGHT):
                some = led[i : i + MAX_IN_FLIGHT]
                try:
                    with self._connection(address) as c:
                        replies = c.call_all("list_offsets", [{"topic": t, "partition": n, "at": at} for t, n in some])
                except (Unreachable, BrokerError):
                    break
                found.update((p, int(r["offset"])) for p, r in zip(some, replies) if r is not None)
        return found

    # Request routing.

    def any_broker(self, kind: str, payload: Any) -> dict[str, Any]:
        """Send a request to any broker, trying the next one after a failure."""
        state: dict[str, Any] = {"to": None}

        def address() -> str:
            if state["to"]:
                return str(state["to"])
            with self._lock:
                return self._brokers[self._preferred % len(self._brokers)]

        def moved(to: str | None) -> None:
            state["to"] = to
            if not to:
                self._prefer_next_broker()

        return self._retry(kind, payload, address, moved, looked_up=False)

    def _prefer_next_broker(self) -> None:
        with self._lock:
            self._preferred += 1

    def on_leader(self, topic: str, partition: int, kind: str, payload: Any, extra: float = 0.0) -> dict[str, Any]:
        """Send a request to a partition's leader."""
        return self._on_leader(topic, partition_number(topic, partition), kind, payload, extra)

    def _on_leader(self, topic: str, partition: int, kind: str, payload: Any, extra: float = 0.0, attempts: Attempts | None = None) -> dict[str, Any]:
        def moved(to: str | None) -> None:
            with self._lock:
                if to:
                    self._leaders[topic, partition] = to
                else:
                    self._leaders.pop((topic, partition), None)

        return self._retry(kind, payload, lambda: self._leader(topic, partition), moved, extra, attempts=attempts)

    def _known_leader(self, topic: str, partition: int) -> str | None:
        """Return the cached address of a partition's leader, if any."""
        with self._lock:
            return self._leaders.get((topic, partition))

    def _leader(self, topic: str, partition: int) -> str:
        """Return the address of a partition's leader, fetching metadata if needed."""
        known = self._known_leader(topic, partition)
        if known:
            return known
        self.metadata(topic)
        known = self._known_leader(topic, partition)
        if not known:
            count = len(self.topic(topic)["partitions"])
            if partition >= count:
                raise BrokerError({"code": "unknown_partition", "message": f"topic {topic!r} has partitions 0 to {count - 1}, not {partition}"})
            raise BrokerError({"code": "unavailable", "message": f"{topic}/{partition} currently has no leader"})
        return known

    def on_coordinator(self, group: str, kind: str, payload: Any, extra: float = 0.0) -> dict[str, Any]:
        """Send a request to a group's coordinator."""
        check_text("the group name", group)

        def address() -> str:
            with self._lock:
                known = self._coordinators.get(group)
            if not known:
                known = self.any_broker("find_coordinator", {"group": group})["broker"]["address"]
                with self._lock:
                    self._coordinators[group] = known
            return known

        def moved(to: str | None) -> None:
            with self._lock:
                if to:
                    self._coordinators[group] = to
                else:
                    self._coordinators.pop(group, None)

        return self._retry(kind, payload, address, moved, extra)

    # Connections and retries.

    def _connect(self, address: str) -> Connection:
        """Open a connection and register it to be closed with the client."""
        if self._closed.is_set():
            raise LogbookError("the client is closed")
        try:
            c = Connection(address, self.timeout, self._token, self._tls, user=self._user)
        except Unreachable as e:
            if isinstance(e.__cause__, socket.gaierror) and address not in self._bootstrap:
                raise Unreachable(f"{e}; the broker advertises this name, so set its LOGBOOK_ADVERTISE to one that clients can resolve") from e
            raise
        with self._lock:
            useless = [o for o in self._open if o.broken]
            self._open = [o for o in self._open if not o.broken] + [c]
            closed = self._closed.is_set()
        for o in useless:
            o.close()
        if closed:
            c.close()
            raise LogbookError("the client is closed")
        return c

    @contextmanager
    def _connection(self, address: str) -> Iterator[Connection]:
        """Borrow a connection for exclusive use, because a request may block for a long time."""
        with self._lock:
            idle = [c for c in self._idle.pop(address, ()) if not c.broken]
            c = idle.pop() if idle else None
            self._idle[address] = idle
        if c is None:
            c = self._connect(address)
        try:
            yield c
        finally:
            with self._lock:
                if c.broken:
                    self._idle.pop(address, None)  # the broker has most likely closed the others too
                else:
                    self._idle.setdefault(address, []).append(c)

    @contextmanager
    def _timed_call(self) -> Iterator[None]:
        """Note when the thread's outermost call began, so that the lookups within a call share its ``patience``."""
        outermost = getattr(self._call, "began", None) is None
        if outermost:
            self._call.began = time.monotonic()
        try:
            yield
        finally:
            if outermost:
                self._call.began = None

    def _discount_pause(self, since: float, longest: float) -> None:
        """Charge the call's ``patience`` at most ``longest`` for a wait. Any more was a pause of this process."""
        self._call.began += max(0.0, time.monotonic() - since - longest)

    def _attempt(self, address: str, kind: str, payload: Any, extra: float, attempts: Attempts) -> dict[str, Any]:
        with self._connection(address) as c:
            since = time.monotonic()
            try:
                return c.call(kind, payload, extra)
            except (Unreachable, BrokerError) as e:
                # With a silent broker, the request and then the response can each time out.
                timeouts = 2 if isinstance(e.__cause__, TimeoutError) else 1
                self._discount_pause(since, timeouts * (self.timeout + extra))
                attempts.fail(e)
                raise

    def _retry(
        self,
        kind: str,
        payload: Any,
        address: Callable[[], str],
        moved: Callable[[str | None], None],
        extra: float = 0.0,
        looked_up: bool = True,
        attempts: Attempts | None = None,
    ) -> dict[str, Any]:
        with self._timed_call():
            return self._retry_timed(kind, payload, address, moved, extra, looked_up, attempts or Attempts())

    def _retry_timed(
        self,
        kind: str,
        payload: Any,
        address: Callable[[], str],
        moved: Callable[[str | None], None],
        extra: float,
        looked_up: bool,
        attempts: Attempts,
    ) -> dict[str, Any]:
        pause, redirects = 0.02, 0
        error: LogbookError | None = None
        try:
            while True:
                try:
                    return self._attempt(address(), kind, payload, extra, attempts)
                except Unreachable as e:
                    error, redirected = e, False
                    moved(None)
                except BrokerError as e:
                    error, redirected = e, False
                    propagating = e.code == "unknown_topic" and time.monotonic() - self._call.began < 1.0  # a new topic may still be propagating
                    if not (e.temporary or propagating):
                        raise
                    if e.code in ("not_leader", "not_coordinator") and e.address:
                        moved(e.address)
                        redirected = True
                    else:
                        moved(None)
                if self._closed.is_set():
                    raise LogbookError("the client is closed") from error
                attempts.check()
                left = self.patience - (time.monotonic() - self._call.began)
                if pause > left:
                    raise error
                if looked_up and pause == MAX_BACKOFF:
                    self._prefer_next_broker()  # the one that names the leader or coordinator may be cut off, with stale metadata
                redirects = redirects + 1 if redirected else 0
                if redirects != 1:  # follow the first redirect immediately; back off after that, in case of a loop
                    since = time.monotonic()
                    self._closed.wait(min(left, pause / 2 + random.uniform(0, pause)))  # with jitter
                    self._discount_pause(since, 2 * MAX_BACKOFF)
                pause = min(2 * pause, MAX_BACKOFF)
        finally:
            error = None  # break the reference cycle between the exception's traceback and this frame
