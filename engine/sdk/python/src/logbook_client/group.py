"""Consumer group membership."""

import atexit
import os
import secrets
import ssl
import threading
import time
import weakref
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from .client import MAX_TIMEOUT, Client, Record, as_int, check_seconds, check_text
from .errors import BrokerError, LogbookError, apply_reset, check_reset
from .fetches import Fetch, Fetches, Partition

# How long a join waits for an open transaction that has offsets for its partitions, in seconds.
JOIN_WAIT = 1.0


class GroupConsumer:
    """A consumer group member. Use it from one thread.

    A background thread sends three heartbeats per session timeout and rejoins when the group rebalances. ``fetch`` returns
    records from the assigned partitions, and ``commit`` commits their offsets.

    ``reset`` is the policy for an out-of-range position: ``error`` raises ``OffsetOutOfRange``, and ``earliest`` and
    ``latest`` resume at the start or end of the log. Without a committed offset, the member starts at the log start. With
    ``latest``, it starts at the end of a topic that is new to the group. It commits each move to the end, so that a restart
    does not skip again. A ``seek`` below the log start reads the remaining records.

    ``handling_timeout`` is like Kafka's max.poll.interval.ms, in seconds; 0 disables it. A member that takes longer between
    a ``fetch`` that returned records and its next call leaves the group, and rejoins on its next ``fetch``.
    """

    def __init__(
        self,
        brokers: str | Sequence[str],
        group: str,
        topics: str | Sequence[str],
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
        tls: ssl.SSLContext | bool | None = None,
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
        self._read_epochs: dict[Partition, int | None] = {}  # tie each position to one topic with its name
        self._sought: set[Partition] = set()  # not read since a seek
        self._resets: set[Partition] = set()  # moved by the policy ``latest``, which is not committed yet
        self._delivered: set[Partition] = set()  # with fetched but uncommitted records
        self._lost = False  # a rebalance has taken such a partition since the last commit
        self._new_topics: dict[str, dict[str, Any]] = {}  # the metadata of those in which the group had no commit
        self._waiting: list[Partition] | None = None  # the assignment, while a transaction may change its new offsets
        self._error: LogbookError | None = None
        self._stop = threading.Event()
        try:
            if reset == "latest":
                self._find_new_topics()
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

    def __enter__(self) -> GroupConsumer:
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
            return self._membership_locked()

    def _membership_locked(self) -> dict[str, Any]:
        return {"group": self.group, "member": self._member, "instance": self._instance, "generation": self._generation}

    def _set_membership(self, member: str, generation: int, assigned: Sequence[Partition] = ()) -> None:
        """Keep the listed partitions and drop all others. The lock must be held."""
        self._member, self._generation, self._waiting = member, generation, None
        for p in self._positions.keys() - set(assigned):
            self._lost = self._lost or p in self._delivered
            del self._positions[p], self._read_epochs[p]
            self._committed.pop(p, None)
            for partitions in (self._sought, self._resets, self._delivered):
                partitions.discard(p)

    def _find_new_topics(self) -> None:
        """Note where ``latest`` starts at the end. This precedes the join, after which other new members commit their starts."""
        committed = self._control.on_coordinator(self.group, "fetch_offsets", {"group": self.group})["offsets"]
        known = {o["topic"] for o in committed}
        self._new_topics = {t: self._control.topic(t) for t in self._topics if t not in known}

    def _starts_at_end(self, topic: str, partition: int) -> bool:
        """Report whether a partition without a committed offset existed when the group first saw its topic."""
        then = self._new_topics.get(topic)
        if then is None or partition >= len(then["partitions"]):
            return False
        return bool(then.get("topic_epoch") == self._data.topic(topic).get("topic_epoch"))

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
                assigned = [(p["topic"], p["partition"]) for p in synced["partitions"]]
                deadline = time.monotonic() + min(JOIN_WAIT, self._session / 3)
                while not self._apply_assignment(membership, assigned) and time.monotonic() < deadline:
                    time.sleep(0.05)
                return
            except BrokerError as e:
                if e.code == "unknown_member":
                    with self._lock:
                        self._set_membership("", 0)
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

    def _apply_assignment(self, membership: dict[str, Any], assigned: list[Partition]) -> bool:
        """Drop revoked partitions and start new ones. Return ``False`` if those must wait for an open transaction."""
        with self._lock:
            fresh = [p for p in assigned if p not in self._positions]
        try:
            starts, committed = self._find_starts(membership, fresh) if fresh else ({}, {})
        except BrokerError as e:
            if e.code != "undecided":
                raise
            with self._lock:
                self._set_membership(membership["member"], membership["generation"], assigned)
                self._waiting = assigned
            return False

        with self._lock:
            self._set_membership(membership["member"], membership["generation"], assigned)
            self._positions.update(starts)
            self._committed.update(committed)
            self._read_epochs.update((p, self._data._read_epoch(p)) for p in fresh)
        return True

    def _find_starts(self, membership: dict[str, Any], fresh: list[Partition]) -> tuple[dict[Partition, int], dict[Partition, int]]:
        """Return the first positions in newly assigned partitions, and those of them that are committed."""
        self._data._begin_reads(fresh)
        # Send the epoch so that a deposed coordinator cannot answer with stale offsets.
        asked = {"group": self.group, "coordinator_epoch": self._epoch, "decided": True, "partitions": [{"topic": t, "partition": p} for t, p in fresh]}
        reply = self._control.on_coordinator(self.group, "fetch_offsets", asked)
        committed = {(o["topic"], o["partition"]): o["offset"] for o in reply["offsets"]}

        unread = {p: "latest" if self._starts_at_end(*p) else "earliest" for p in fresh if p not in committed}
        starts = dict(committed)
        for where in ("earliest", "latest"):
            starts.update(self._control._list_many_offsets([p for p in unread if unread[p] == where], where))
        beat = time.monotonic()
        for p in unread:
            if time.monotonic() - beat > self._session / 3:  # keep the session alive during many lookups
                self._control.on_coordinator(self.group, "heartbeat", membership)
                beat = time.monotonic()
            if p not in starts:
                starts[p] = self._control._list_offsets(*p, unread[p])

        ends = {p: starts[p] for p in unread if unread[p] == "latest"}
        if ends:  # without a commit, the partition's next owner would start elsewhere
            epochs = {p: self._data._read_epoch(p) for p in ends}
            self._control.on_coordinator(self.group, "commit_offsets", _commit_request(membership, ends, epochs))
        return starts, {**committed, **ends}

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
                self._set_membership("", 0)
            return True
        try:
            beat = self._control.on_coordinator(self.group, "heartbeat", self._membership())
            with self._lock:
                self._epoch = max(self._epoch, beat["coordinator_epoch"])
                waiting = self._waiting
            if waiting is not None:
                self._apply_assignment(self._membership(), waiting)
            return True
        except BrokerError as e:
            if e.code not in ("rejoin", "unknown_member"):
                self._fail(e)
                return e.code != "fenced"
            if e.code == "unknown_member":
                with self._lock:
                    self._set_membership("", 0)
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
            self._commit_resets()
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
        was_reset = False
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
                sought = fetch.partition in self._sought
            restart = self._data._restart_offset(topic, partition, probe=True)
            records, following = [], apply_reset(self._reset, topic, partition, offset, e, sought) if restart is None else restart
            end = following
            was_reset = not sought
        with self._lock:
            p = fetch.partition
            if self._positions.get(p) != offset:
                return []
            if restart is not None:  # the topic was recreated
                records, following = [], restart
                self._read_epochs[p] = self._data._read_epoch(p)
                self._delivered.discard(p)
            if (was_reset or restart is not None) and self._reset == "latest" and p in self._committed and p not in self._delivered:
                self._resets.add(p)
            if restart is not None:
                self._committed.pop(p, None)
            if records:
                self._delivered.add(p)
                self._resets.discard(p)
            self._positions[p] = following
            self._sought.discard(p)
        if following < end:
            self._fetches.queue_direct_fetch(fetch.partition, following)
        return records

    def _commit_resets(self) -> None:
        """Commit the moves of the policy ``latest``, so that a restart does not skip to a later end."""
        with self._lock:
            moved = {p: self._positions[p] for p in self._resets}
            request = _commit_request(self._membership_locked(), moved, self._read_epochs)
        if moved:
            with suppress(LogbookError):  # the next fetch tries again, and the program's own commit covers them too
                self._send_commit(request, moved)

    def _send_commit(self, request: dict[str, Any], offsets: dict[Partition, int]) -> None:
        self._data.on_coordinator(self.group, "commit_offsets", request)
        with self._lock:
            self._resets -= offsets.keys()
            if self._generation == request["generation"]:
                self._committed.update((p, o) for p, o in offsets.items() if p in self._positions)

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
            self._sought.add((topic, partition))
            self._resets.discard((topic, partition))

    def commit(self) -> bool:
        """Commit the offsets of all records that ``fetch`` has returned, and report whether that succeeded.

        ``False`` means that the member has timed out, a rebalance is under way or has taken a partition with uncommitted
        records, or a topic was recreated. Go on fetching: a partition's next owner gets its uncommitted records again.
        """
        self._check_process()
        with self._lock:
            complete = not self._timed_out and not self._lost
            positions = {} if self._timed_out else self._positions
            if self._handling_since and not self._timed_out:
                self._handling_since = time.monotonic()  # restart the handling timer
            # If no position has moved, commit one anyway to validate the membership.
            new = {p: o for p, o in positions.items() if self._committed.get(p) != o} or dict(list(positions.items())[:1])
            request = _commit_request(self._membership_locked(), new, self._read_epochs)
        try:
            if new:
                self._send_commit(request, new)
        except BrokerError as e:
            if e.code not in ("rejoin", "unknown_member"):
                raise
            complete = False

        with self._lock:  # report each loss once; a partition that was taken during the request is covered by it
            self._delivered.clear()
            self._lost = False
        return complete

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


def _commit_request(membership: dict[str, Any], offsets: Mapping[Partition, int], epochs: Mapping[Partition, int | None]) -> dict[str, Any]:
    """Build a commit that the coordinator refuses if a topic was recreated since its offsets were read."""
    entries = [{"topic": t, "partition": p, "offset": o, "leader_epoch": epochs[t, p]} for (t, p), o in offsets.items()]
    return {**membership, "offsets": entries}


_members: weakref.WeakSet[GroupConsumer] = weakref.WeakSet()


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


def _heartbeat_loop(member: weakref.ref[GroupConsumer], stop: threading.Event, pause: float, control: Client, pending_leaves: list[dict[str, Any]]) -> None:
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
