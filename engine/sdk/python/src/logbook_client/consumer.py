"""A standalone consumer for one partition."""

import ssl
import time
from collections.abc import Iterator, Sequence
from typing import SupportsIndex

from .client import MAX_FETCH_WAIT, Client, Record, as_int, check_seconds, check_text, partition_number
from .errors import BrokerError, apply_reset, check_reset


class Consumer:
    """Reads one partition without committing offsets; see ``GroupConsumer`` for commits. Not thread-safe.

    ``start`` is ``earliest``, ``latest`` or an offset. ``reset`` is the policy for an out-of-range position: ``error``
    raises ``OffsetOutOfRange``, and ``earliest`` and ``latest`` resume at the start or end of the log. With either,
    a ``start`` or ``seek`` below the log start reads the remaining records.
    """

    def __init__(
        self,
        brokers: str | Sequence[str],
        topic: str,
        partition: int = 0,
        start: str | int = "earliest",
        *,
        reset: str = "error",
        timeout: float = 10.0,
        patience: float = 30.0,
        token: str = "",
        user: str = "",
        password: str = "",
        tls: ssl.SSLContext | bool | None = None,
    ) -> None:
        if not isinstance(start, SupportsIndex) and start not in ("earliest", "latest"):
            raise ValueError(f"start is {start!r}; it must be earliest, latest or an offset")
        check_text("the topic name", topic)
        check_reset(reset)
        self._reset = reset
        self.client = Client(brokers, timeout=timeout, patience=patience, token=token, user=user, password=password, tls=tls)
        self.topic = topic
        self.partition = partition
        self._start = start
        self._sought = True  # the program chose the position, and no fetch has succeeded there
        self._position: int | None = None if isinstance(start, str) else as_int("start", start, 0)

    def __enter__(self) -> Consumer:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def position(self) -> int:
        """The next offset that ``fetch`` asks for."""
        if self._position is None:
            self.client._begin_reads([(self.topic, partition_number(self.topic, self.partition))])
            find = self.client.earliest if self._start == "earliest" else self.client.latest
            self._position = find(self.topic, self.partition)
        return self._position

    def seek(self, offset: int) -> None:
        """Set the offset of the next fetch."""
        self._position = as_int("an offset", offset, 0)
        self._sought = True

    def fetch(self, wait: float = 0.0, max_bytes: int = 1 << 20) -> list[Record]:
        """Return the next records, or an empty list if none arrive within ``wait`` seconds.

        Raises ``OffsetOutOfRange`` if the position is out of range and ``reset`` is ``error``. A recreated topic is read
        from its start.
        """
        check_seconds("wait", wait)
        deadline = time.monotonic() + wait
        while True:
            left = max(0.0, deadline - time.monotonic())
            records: list[Record] = []
            try:
                records, self._position, _ = self.client.fetch(self.topic, self.partition, self.position, min(left, MAX_FETCH_WAIT), max_bytes)
                restart = self.client._restart_offset(self.topic, self.partition)
            except BrokerError as e:
                if e.code != "offset_out_of_range":
                    raise
                restart = self.client._restart_offset(self.topic, self.partition, probe=True)
                if restart is None:
                    self._position = apply_reset(self._reset, self.topic, self.partition, self.position, e, self._sought)
            self._sought = False
            if restart is not None:
                self._position = restart
            elif records or time.monotonic() >= deadline:
                return records

    def __iter__(self) -> Iterator[Record]:
        """Yield records from the current position, waiting indefinitely for more."""
        while True:
            yield from self.fetch(wait=5.0)

    def close(self) -> None:
        """Close the connections."""
        self.client.close()
