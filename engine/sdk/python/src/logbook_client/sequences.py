"""Sequence numbers that let a broker recognize a retried batch (KIP-98)."""

import os
import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from .errors import BrokerError, LogbookError

MAX_EPOCH = 2**15 - 1
SEQUENCE_MODULUS = 2**31

# A producer ID has at most 18 digits, which the broker's fast JSON decoder accepts.
MAX_PRODUCER_ID = 10**18 - 1


def new_producer_id() -> int:
    """Return a random ID. The random module would repeat IDs in seeded programs, whose batches would be dropped as duplicates."""
    return 1 + secrets.randbelow(MAX_PRODUCER_ID)


class Sequence:
    """Numbers the batches that one producer ID writes to one partition, one batch at a time."""

    def __init__(self) -> None:
        self._id = new_producer_id()
        self._epoch = 0
        self._next = 0
        self._unacknowledged = False  # the last batch failed or was interrupted

    def send(self, count: int, produce: Callable[[dict[str, int]], dict[str, Any]]) -> dict[str, Any]:
        """Write a batch of ``count`` records. ``produce`` adds the given fields to the request and sends it, with retries."""
        while True:
            if self._unacknowledged:
                self._bump_epoch()
            first, self._unacknowledged = self._next, True
            try:
                reply = produce({"producer_id": self._id, "producer_epoch": self._epoch, "sequence": first})
            except BrokerError as e:
                if e.code == "damaged":  # the leader cannot load its producer state, but may accept a plain batch
                    return produce({})
                # A new leader that lacks earlier batches rejects the sequence number. It would have acknowledged this
                # batch if it had it, so sending it in a new epoch is safe.
                if e.code != "bad_request" or first == 0:
                    raise
            else:
                self._next = (first + count) % SEQUENCE_MODULUS
                self._unacknowledged = False
                return reply

    def _bump_epoch(self) -> None:
        """Restart at 0 in a new epoch, so that the next batch is not taken for a retry of one that failed."""
        self._epoch, self._next = self._epoch + 1, 0
        if self._epoch == MAX_EPOCH:
            self._id, self._epoch = new_producer_id(), 0


class Attempts:
    """Follows the attempts of one write. A leader stores every copy of an unnumbered batch, so none may follow an unknown outcome."""

    def __init__(self) -> None:
        self.numbered = True
        self._in_doubt = False

    def fail(self, error: LogbookError) -> None:
        """Record the error of a request that was sent."""
        if not isinstance(error, BrokerError) or error.code in ("replication", "internal"):
            self._in_doubt = True
        elif error.code == "unavailable" and "cannot load producer state" not in error.message:
            self._in_doubt = True

    def check(self) -> None:
        """Raise if another attempt could store a second copy."""
        if self._in_doubt and not self.numbered:
            message = "the records may have been stored, and the leader's log is too corrupt to recognize a retry"
            raise BrokerError({"code": "unavailable", "message": message})


class SequencePool:
    """A client's idle sequences. Concurrent writes to a partition use different producer IDs, so none waits for another."""

    def __init__(self) -> None:
        self._idle: dict[tuple[int, str, int], list[Sequence]] = {}

    @contextmanager
    def borrow(self, topic: str, partition: int) -> Iterator[Sequence]:
        """Lend out a sequence for one write. A forked child gets its own, because its parent keeps using the old ones."""
        idle = self._idle.setdefault((os.getpid(), topic, partition), [])
        try:
            sequence = idle.pop()
        except IndexError:
            sequence = Sequence()
        try:
            yield sequence
        finally:
            idle.append(sequence)
