"""A synchronous producer."""

import itertools
import ssl
import threading
import time
from collections.abc import Mapping, Sequence

from .client import TIMESTAMP_LABEL, Client, Produced, as_int, check_text, to_base64
from .errors import BrokerError
from .routing import partition_for

# Headers are a mapping, or (name, value) pairs if names repeat. A value may be None.
type Headers = Mapping[str, bytes | None] | Sequence[tuple[str, bytes | None]]

# As in Kafka clients, partition -1 means that the key determines the partition.
ANY_PARTITION = -1


class Producer:
    """Sends records. ``send`` returns once the record is acknowledged, and its retries store the record once.

    ``acks`` is ``leader``, ``all`` or ``quorum``; empty is the brokers' default. Safe for use
    by several threads.
    """

    def __init__(
        self,
        brokers: str | Sequence[str],
        *,
        acks: str = "",
        timeout: float = 10.0,
        patience: float = 30.0,
        token: str = "",
        user: str = "",
        password: str = "",
        tls: ssl.SSLContext | bool | None = None,
    ) -> None:
        self.client = Client(brokers, timeout=timeout, patience=patience, token=token, user=user, password=password, tls=tls)
        self._acks = acks
        self._round_robin: dict[str, itertools.count[int]] = {}
        self._lock = threading.Lock()

    def __enter__(self) -> Producer:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def send(
        self,
        topic: str,
        value: bytes | None,
        key: bytes | None = None,
        partition: int | None = None,
        headers: Headers | None = None,
        timestamp_ms: int | None = None,
    ) -> Produced:
        """Write one record.

        If ``partition`` is ``None`` or -1, the key determines it. An empty key is hashed like any other, and records
        without a key are distributed round-robin.
        """
        return self.send_batch(topic, [(key, value)], partition, headers, timestamp_ms)

    def send_batch(
        self,
        topic: str,
        records: Sequence[tuple[bytes | None, bytes | None]],
        partition: int | None = None,
        headers: Headers | None = None,
        timestamp_ms: int | None = None,
    ) -> Produced:
        """Write (key, value) pairs atomically to one partition, chosen by the first key unless given.

        By default a broker rejects requests over 16 MiB with the code ``too_large``. Base64 encoding adds a third to keys
        and values, and each record adds about 70 bytes.
        """
        check_text("the topic name", topic)
        stamp = int(time.time() * 1000) if timestamp_ms is None else as_int(TIMESTAMP_LABEL, timestamp_ms)
        records = list(records)
        for record in records:
            try:
                if isinstance(record, (str, bytes, bytearray)):
                    raise TypeError  # a two-character string would unpack as a pair
                key, value = record
            except (TypeError, ValueError):
                raise TypeError(f"a record must be a pair, (key, value), not {type(record).__name__}; the key may be None") from None
            for b in (key, value):
                if b is not None and not isinstance(b, (bytes, bytearray, memoryview)):
                    raise TypeError(f"keys and values must be bytes, not {type(b).__name__}; encode text first")
        if partition is not None:
            partition = as_int("the partition", partition)
        if partition is None or partition == ANY_PARTITION:
            partition = self._route(topic, records[0][0] if records else None)
        pairs = headers.items() if isinstance(headers, Mapping) else headers or ()
        head = []
        for pair in pairs:
            try:
                name, header = pair
            except (TypeError, ValueError):
                raise TypeError(f"a header must be a pair, (name, value), not {pair!r}") from None
            if not isinstance(name, str) or not (header is None or isinstance(header, (bytes, bytearray))):
                raise TypeError(f"invalid header {name!r}: the name must be a string, and the value bytes or None")
            check_text("the header name", name)
            head.append({"key": name, "value": to_base64(header)})
        wire = [{"key": to_base64(k), "value": to_base64(v), "timestamp_ms": stamp, "headers": head} for k, v in records]
        try:
            return self.client.produce(topic, wire, partition, self._acks)
        except BrokerError as e:
            if e.code != "too_large" or len(records) < 2:
                raise
            message = f"a batch of {len(records)} records is too large, and none was stored; send fewer per call: {e.message}"
            raise BrokerError({"code": e.code, "message": message, "offset": e.offset}) from e

    def _route(self, topic: str, key: bytes | None) -> int:
        t = self.client.topic(topic)
        n = len(t["partitions"])
        if key is not None:
            return partition_for(t["router"], bytes(key), n)
        with self._lock:
            return next(self._round_robin.setdefault(topic, itertools.count())) % n

    def close(self) -> None:
        """Close the connections."""
        self.client.close()
