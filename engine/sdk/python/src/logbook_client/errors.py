"""Exception types and the offset reset policy."""

from collections.abc import Mapping
from typing import Any


class LogbookError(Exception):
    """Base class of this package's exceptions."""


class Unreachable(LogbookError):
    """No broker responded, or the connection failed before the response arrived.

    After a connection failure, the request may or may not have been applied.
    """


class ProtocolError(LogbookError):
    """The peer does not speak Logbook's native protocol."""


class BrokerError(LogbookError):
    """A broker rejected a request.

    ``code`` is an error code from the protocol reference, such as ``unknown_topic``. ``leader`` and ``address`` give the
    redirect target, ``log_start`` and ``log_end`` the valid offset range, and ``offset`` the affected record. Each is
    ``None`` if it does not apply.
    """

    def __init__(self, payload: Mapping[str, Any]) -> None:
        self.code: str = payload.get("code", "internal")
        self.message: str = payload.get("message", "")
        self.leader: int | None = payload.get("leader")
        self.address: str | None = payload.get("address") or None
        self.offset: int | None = payload.get("offset")
        self.log_start: int | None = payload.get("log_start", 0) if self.code == "offset_out_of_range" else None
        self.log_end: int | None = payload.get("log_end", 0) if self.code == "offset_out_of_range" else None
        super().__init__(f"{self.message} ({self.code})")

    @property
    def temporary(self) -> bool:
        """Whether the error is retriable."""
        return self.code in ("not_leader", "not_coordinator", "unavailable", "not_enough_replicas")


RESETS = ("error", "earliest", "latest")


class OffsetOutOfRange(BrokerError):
    """The consumer's position is outside the log.

    Retention has deleted the next record (``position < log_start``), or a failover lost the end
    of the log (``position > log_end``). Seek to resume, or choose a ``reset``.
    """

    def __init__(self, topic: str, partition: int, position: int, cause: BrokerError) -> None:
        log_start, log_end = cause.log_start or 0, cause.log_end or 0
        if position < log_start:
            message = f"offset {position} of {topic}/{partition} is below the log start offset {log_start}"
            message += '; to read the remaining records, seek there or pass reset="earliest"'
        else:
            message = f"offset {position} of {topic}/{partition} is beyond the log end offset {log_end}, so records may have been lost"
            message += f'; to skip no newer record, seek to {log_start} or pass reset="earliest", which repeats the older ones'
        super().__init__({"code": cause.code, "message": message, "log_start": log_start, "log_end": log_end})
        self.topic = topic
        self.partition = partition
        self.position = position


def apply_reset(reset: str, topic: str, partition: int, position: int, cause: BrokerError, sought: bool) -> int:
    """Return the offset at which to resume, or raise ``OffsetOutOfRange`` if the policy is ``error``.

    ``sought`` says that the program chose the position, and so wants the records from there on.
    """
    if reset == "earliest" or (reset == "latest" and sought and position < (cause.log_start or 0)):
        return cause.log_start or 0
    if reset == "latest":
        return cause.log_end or 0
    raise OffsetOutOfRange(topic, partition, position, cause) from cause


def check_reset(reset: str) -> None:
    """Raise unless ``reset`` is a valid policy."""
    if reset not in RESETS:
        raise ValueError(f"reset is {reset!r}; it must be error, earliest or latest")
