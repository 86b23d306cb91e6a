"""Consumer group membership."""

from __future__ import annotations

import atexit
import os
import secrets
import ssl
import threading
import time
import weakref
from typing import Any, Optional, Sequence, Union

from .client import MAX_TIMEOUT, Client, Record, check_seconds, check_text, as_int
from .errors import BrokerError, LogbookError, apply_reset, check_reset
from .fetches import Fetch, Fetches, Partition


class GroupConsumer:
    """A consumer group member. Use it from one thread.

    A background thread sends three heartbeats per session timeout and rejoins when the group rebalances. ``fetch`` returns
    records from the assigned partitions, and ``commit`` commits their offsets.

    ``reset`` is the policy for an out-of-range position: ``error`` raises ``OffsetOutOfRange``, and ``earliest`` and
    ``latest`` resume at the start or end of the log. Without a committed offset, the member starts at the log start, or at
    the end if ``reset`` is ``latest``.

    ``handling_timeout`` is like Kafka's max.poll.interval.ms, in seconds; 0 disables it. A member that takes longer between
    a ``fetch`` that returned records and its next call leaves the group, and rejoins on its next ``fetch``.
    """

    def __init__(
        self,
        brokers: Union[str, Sequence[str]],
        group: str,
        topics: Union[str, Sequence[str]],
        *,
        reset: str = "error",
        session_timeout: float = 10.0,
        handling_timeout: float = 300.0,
        assignor: str = "",
        instance: str = "",
        timeout: float = 10.0,
        patience: float = 30.0,
        token: str = "",
        user: str = "",
        password: str = "",
        tls: Union[ssl.SSLContext, bool, None] = None,
    ) -> None:
        check_reset(reset)
        check_text("the group name", group)
        check_seconds("session_timeout", session_timeout)
        check_seconds("handling_timeout", handling_timeout)
        self.group = group
        self._topics = [topics] if isinstance(topics, (str, bytes)) else list(topics or ())
        for topic in self._topics:
            check_text("the topic name", topic)
        self._reset = reset
        self._session = min(session_timeout, MAX_TIMEOUT) or 10.0  # 0 selects the broker's default
        self._handling_timeout = handling_timeout
        self._handling_since = 0.0  # when the application started processing records; 0 if idle
        self._timed_out = False  # left the group after exceeding handling_timeout
        self._assignor = assignor
        self._instance = instance

        def connect(timeout: float = timeout, patience: float = patience) -> Client:
            return Client(brokers, timeout=timeout, patience=patience, token=token, user=user, password=password, tls=tls)

        self._connect = connect
        # Use separate clients, so that a long poll does not delay heartbeats.
        self._data, self._control = connect(), connect()
        self._fetches = Fetches(self._data)
        self._fetch_lock = threading.RLock()  # guards _fetches, since some programs do fetch from several threads
        self._lock = threading.Lock()
        self._process = os.getpid()
        self._member = ""
        self._generation = 0
        self._epoch = 0  # highest coordinator epoch seen
        self._positions: dict[Partition, int] = {}
        self._committed: dict[Partition, int] = {}  # last known committed offsets
        self._error: Optional[LogbookError] = None
        self._stop = threading.Event()
        try:
            self._join()
        except BaseException:
            self._data.close()
            self._control.close()
            raise
        self._pending_leaves: list[dict[str, Any]] = []  # leave requests that __del__ queues for the heartbeat thread
        beats = (weakref.ref(self), self._stop, self._session / 3, self._control, self._pending_leaves)
        self._thread = threading.Thread(target=_heartbeat_loop, args=beats, name=f"logbook heartbeats of {group}", daemon=True)
        self._thread.start()
        _members.add(self)

    def __enter__(self) -> "GroupConsumer":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def member_id(self) -> str:
        """The member id, or an empty string if the member is not in the group."""
        with self._lock:
            return self._member

    @property
    def generation(self) -> int:
        """The member's current group generation."""
        with self._lock:
            return self._generation

    @property
    def assignment(self) -> list[Partition]:
        """The assigned partitions, as sorted (topic, partition) pairs."""
        with self._lock:
            return sorted(self._positions)

    def _membership(self) -> dict[str, Any]:
        with self._lock:
            return {"group": self.group, "member": self._member, "instance": self._instance, "generation": self._generation}

    def _join(self) -> None:
        while not self._stop.is_set():
            with self._lock:
                owned = [{"topic": t, "partition": p} for t, p in self._positions]
                member = self._member
                # Choose the id here, so that the member can leave even if the response is lost.
                wanted = "" if member else f"{self.group[:200]}-{secrets.token_hex(13)}"
            request = {
                "group": self.group,
                "member": member,
                "new_member": wanted,
                "instance": self._instance,
                "topics": self._topics,
                "assignor": self._assignor,
                "session_timeout_ms": int(self._session * 1000),
                "owned": owned,
            }
            try:
                joined = self._control.on_coordinator(self.group, "join_group", request, extra=2 * self._session)
                with self._lock:
                    self._member = joined["member"]
                    self._epoch = max(self._epoch, joined["coordinator_epoch"])
                membership = {"group": self.group, "member": joined["member"], "instance": self._instance, "generation": joined["generation"]}
                synced = self._control.on_coordinator(self.group, "sync_group", membership)
                self._apply_assignment(joined, [(p["topic"], p["partition"]) for p in synced["partitions"]])
                return
            except BrokerError as e:
                if e.code == "unknown_member":
                    with self._lock:
                        self._member, self._generation, self._positions = "", 0, {}
                elif e.code != "rejoin":
                    self._abort_join(wanted)
                    raise
                continue
            except BaseException:
                self._abort_join(wanted)
                raise

    def _abort_join(self, member: str) -> None:
        """Leave after a failed join, so that a phantom member does not hold partitions until its session expires."""
        if not member or self._instance:
            return
        with self._lock:
            self._member = ""
        try:
            with self._connect(timeout=2.0, patience=2.0) as c:
                c.on_coordinator(self.group, "leave_group", {"group": self.group, "member": member, "generation": 0})
        except LogbookError:
            pass  # the session expires instead

    def _apply_assignment(self, joined: dict[str, Any], assigned: list[Partition]) -> None:
        """Load the positions of newly assigned partitions and drop revoked ones."""
        now = set(assigned)
        with self._lock:
            kept = {p: o for p, o in self._positions.items() if p in now}
            known = {p: o for p, o in self._committed.items() if p in kept}
        fresh = [p for p in assigned if p not in kept]
        if fresh:
            self._data._forget_reads(fresh)
            # Send the epoch so that a deposed coordinator cannot answer with stale offsets.
            asked = {"group": self.group, "coordinator_epoch": self._epoch, "partitions": [{"topic": t, "partition": p} for t, p in fresh]}
            committed = self._control.on_coordinator(self.group, "fetch_offsets", asked)
            for o in committed["offsets"]:
                kept[o["topic"], o["partition"]] = known[o["topic"], o["partition"]] = o["offset"]
            where = "latest" if self._reset == "latest" else "earliest"
            kept.update(self._control._list_many_offsets([p for p in fresh if p not in kept], where))
            beat = time.monotonic()
            for t, p in fresh:
                if time.monotonic() - beat > self._session / 3:  # keep the session alive during many lookups
                    membership = {"group": self.group, "member": joined["member"], "instance": self._instance, "generation": joined["generation"]}
                    self._control.on_coordinator(self.group, "heartbeat", membership)
                    beat = time.monotonic()
                if (t, p) not in kept:
                    kept[t, p] = self._control.latest(t, p) if where == "latest" else self._control.earliest(t, p)
        with self._lock:
            self._member, self._generation, self._positions, self._committed = joined["member"], joined["generation"], kept, known

    def _heartbeat(self) -> bool:
        """Send a heartbeat and rejoin if the group is rebalancing. Return ``False`` if the member was fenced."""
        with self._lock:
            late = self._handling_timeout > 0 and self._handling_since > 0 and time.monotonic() - self._handling_since > self._handling_timeout
            timed_out, self._timed_out = self._timed_out, self._timed_out or late
        if timed_out:
            return True
        if late:
            self._leave()
            with self._lock:
                self._member, self._generation, self._positions = "", 0, {}
            return True
        try:
            beat = self._control.on_coordinator(self.group, "heartbeat", self._membership())
            with self._lock:
                self._epoch = max(self._epoch, beat["coordinator_epoch"])
            return True
        except BrokerError as e:
            if e.code not in ("rejoin", "unknown_member"):
                self._fail(e)
                return e.code != "fenced"
            if e.code == "unknown_member":
                with self._lock:
                    self._member, self._generation, self._positions = "", 0, {}
        except LogbookError as e:
            self._fail(e)
            return True
        try:
            self._join()
        except LogbookError as e:
            self._fail(e)
        return True

    def __del__(self) -> None:
        # A finalizer can run on any thread with any lock held, so leave the I/O to the heartbeat thread.
        if getattr(self, "_pending_leaves", None) is not None and self._member and not self._instance:
            self._pending_leaves.append({"group": self.group, "member": self._member, "generation": self._generation})

    def _fail(self, error: LogbookError) -> None:
        if not self._stop.is_set():
            with self._lock:
                self._error = error

    def fetch(self, wait: float = 0.0, max_bytes: int = 1 << 20) -> list[Record]:
        """Return records from one assigned partition, or an empty list if none arrive within ``wait`` seconds.

        Raises ``OffsetOutOfRange`` if a position is out of range and ``reset`` is ``error``. Also raises any heartbeat
        error since the last call.
        """
        self._check_process()
        check_seconds("wait", wait)
        max_bytes = as_int("max_bytes", max_bytes)
        max_bytes = max_bytes if max_bytes > 0 else 1 << 20
        began = time.monotonic()
        deadline = began + max(0.0, wait)
        with self._lock:
            self._handling_since, timed_out = 0.0, self._timed_out
        if timed_out:
            self._join()
            with self._lock:
                self._timed_out = False
        while True:
            with self._lock:
                error, self._error = self._error, None
                assigned = dict(self._positions)
            if error is not None:
                raise error
            with self._fetch_lock:
                try:
                    if not self._fetches.send_fetches(assigned, began, deadline, max_bytes):
                        return []
                    fetch = self._fetches.next_ready(0.1) if assigned else None  # wait briefly, since the assignment may change
                except BaseException:
                    self._fetches.reset()
                    raise
            if not assigned:
                self._stop.wait(min(0.05, max(0.0, deadline - time.monotonic())))
            records = self._read(fetch, max_bytes) if fetch is not None else []
            if records:
                with self._lock:
                    self._handling_since = time.monotonic()
                return records

    def _read(self, fetch: Fetch, max_bytes: int) -> list[Record]:
        """Return the records of a ready fetch, or none if the partition was revoked or its position moved."""
        (topic, partition), offset = fetch.partition, fetch.offset
        with self._lock:
            if self._positions.get(fetch.partition) != offset:
                return []
        try:
            if fetch.reply is not None and fetch.max_bytes <= max_bytes:
                records, following, end = self._data._decode_fetch(topic, partition, fetch.reply)
            else:
                records, following, end = self._data.fetch(topic, partition, offset, 0.0, max_bytes)
            restart = self._data._restart_offset(topic, partition)
        except BrokerError as e:
            if e.code != "offset_out_of_range":
                raise
            with self._lock:
                if self._positions.get(fetch.partition) != offset:
                    return []
            restart = self._data._restart_offset(topic, partition, probe=True)
            records, following = [], apply_reset(self._reset, topic, partition, offset, e) if restart is None else restart
            end = following
        with self._lock:
            if self._positions.get(fetch.partition) != offset:
                return []
            if restart is not None:  # the topic was recreated
                records, following = [], restart
                self._committed.pop(fetch.partition, None)
            self._positions[fetch.partition] = following
        if following < end:
            self._fetches.queue_direct_fetch(fetch.partition, following)
        return records

    def _check_process(self) -> None:
        if os.getpid() != self._process:
            raise LogbookError(f"this GroupConsumer belongs to process {self._process}; create a new one after a fork")

    def seek(self, topic: str, partition: int, offset: int) -> None:
        """Set the position in an assigned partition."""
        offset = as_int("an offset", offset, 0)
        with self._lock:
            if (topic, partition) not in self._positions:
                raise LogbookError(f"{topic}/{partition} is not assigned to this member; see assignment")
            self._positions[topic, partition] = offset

    def commit(self) -> bool:
        """Commit the positions in the partitions that this member has now.

        Return ``False`` if the member has timed out, or the coordinator refuses because of a rebalance.
        ``True`` does not cover partitions that a finished rebalance has taken, even if it gave them
        back. In both cases, the uncommitted records are delivered again.
        """
        self._check_process()
        membership = self._membership()
        with self._lock:
            if self._timed_out:
                return False
            if self._handling_since:
                self._handling_since = time.monotonic()  # restart the handling timer
            positions = list(self._positions.items())
        if not positions:
            return True
        # If no position has moved, commit one anyway to validate the membership.
        new = [(p, o) for p, o in positions if self._committed.get(p) != o] or positions[:1]
        membership["offsets"] = [{"topic": t, "partition": p, "offset": o} for (t, p), o in new]
        try:
            self._data.on_coordinator(self.group, "commit_offsets", membership)
        except BrokerError as e:
            if e.code in ("rejoin", "unknown_member"):
                return False
            raise
        with self._lock:
            if self._generation == membership["generation"]:
                self._committed.update(new)
        return True

    def stop_heartbeats(self) -> None:
        """Stop heartbeats without leaving the group, to simulate a hung process in tests."""
        self._stop.set()
        self._thread.join()

    def close(self) -> None:
        """Leave the group, unless the member is static, and end the thread."""
        if os.getpid() != self._process:
            return  # the parent process still owns the membership
        stopped = self._stop.is_set()
        self._stop.set()
        self._data.close()  # also closes the fetch connections
        if not stopped:
            self._thread.join(timeout=self._session)
            self._control.patience = 1.0
            self._leave()
        self._control.close()

    def _leave(self) -> None:
        if self._member and not self._instance:
            try:
                self._control.on_coordinator(self.group, "leave_group", self._membership())
            except LogbookError:
                pass  # the session expires instead


_members: "weakref.WeakSet[GroupConsumer]" = weakref.WeakSet()


@atexit.register
def _leave_all() -> None:
    """Leave the groups of unclosed members, so that the next run need not wait for their sessions to expire."""
    for m in list(_members):
        if m._process != os.getpid() or m._stop.is_set() or m._instance:
            continue
        m._stop.set()
        try:
            with m._connect(timeout=1.0, patience=1.0) as c:
                c.on_coordinator(m.group, "leave_group", m._membership())
        except LogbookError:
            pass  # the session expires instead


def _heartbeat_loop(member: "weakref.ref[GroupConsumer]", stop: threading.Event, pause: float, control: Client, pending_leaves: list[dict[str, Any]]) -> None:
    """Send a member's heartbeats until it is closed.

    If the member is garbage-collected without being closed, leave the group so that its partitions are reassigned.
    """
    while not stop.wait(pause):
        m = member()
        if m is None:
            control.patience = 1.0
            for membership in pending_leaves:
                try:
                    control.on_coordinator(membership["group"], "leave_group", membership)
                except LogbookError:
                    pass  # the session expires instead
            control.close()
            return
        if not m._heartbeat():
            return
        del m
