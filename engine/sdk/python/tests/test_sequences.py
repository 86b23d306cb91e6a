"""Tests of idempotent writes and of the retry deadline."""

import os
import random
import unittest
from typing import Any
from unittest import mock

from test_client import OneBroker

from logbook_client import BrokerError, Client, Producer, Unreachable
from logbook_client.connection import Connection
from logbook_client.sequences import Sequence


def lose_response(error: BaseException) -> Any:
    """Patch connections so that the next produce request is applied, but raises ``error``."""
    call, errors = Connection.call, [error]

    def lossy(self: Connection, kind: str, payload: Any, extra: float = 0.0) -> dict[str, Any]:
        reply = call(self, kind, payload, extra)
        if kind == "produce" and errors:
            raise errors.pop()
        return reply

    return mock.patch.object(Connection, "call", lossy)


class Idempotence(OneBroker):
    def setUp(self) -> None:
        self.topic = self.id().rpartition(".")[2]
        self.producer = Producer(self.address)
        self.addCleanup(self.producer.close)
        self.producer.client.create_topic(self.topic)

    def stored(self) -> list[Any]:
        return [r.value for r in self.producer.client.fetch(self.topic, 0, 0)[0]]

    def test_retry_is_stored_once(self) -> None:
        for offset, value in enumerate((b"a", b"b")):
            with lose_response(Unreachable("lost")):
                self.assertEqual(self.producer.send(self.topic, value).offset, offset)
        self.assertEqual(self.stored(), [b"a", b"b"])

    def test_write_after_an_interrupt_is_not_taken_for_a_retry(self) -> None:
        with lose_response(KeyboardInterrupt()), self.assertRaises(KeyboardInterrupt):
            self.producer.send(self.topic, b"a")
        self.producer.send(self.topic, b"b")
        self.assertEqual(self.stored(), [b"a", b"b"])

    def test_seeded_programs_get_different_ids(self) -> None:
        for value in (b"a", b"b"):
            random.seed(1)
            with Producer(self.address) as p:
                p.send(self.topic, value)
        self.assertEqual(self.stored(), [b"a", b"b"])

    @unittest.skipUnless(hasattr(os, "fork"), "needs fork")
    def test_forked_child_gets_its_own_id(self) -> None:
        self.producer.send(self.topic, b"before")
        child = os.fork()
        if child == 0:
            try:
                self.producer.send(self.topic, b"child")
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        self.producer.send(self.topic, b"parent")
        self.assertEqual(self.stored(), [b"before", b"child", b"parent"])

    def test_corrupt_leader_gets_no_batch_that_it_may_have(self) -> None:
        damaged, moved = BrokerError({"code": "damaged"}), BrokerError({"code": "not_leader"})
        call = Connection.call
        errors: list[Exception] = []

        def failing(self: Connection, kind: str, payload: Any, extra: float = 0.0) -> dict[str, Any]:
            if kind == "produce" and errors:
                raise errors.pop(0)
            return call(self, kind, payload, extra)

        with mock.patch.object(Connection, "call", failing):
            for in_doubt in ([Unreachable("lost"), damaged], [damaged, Unreachable("lost")]):
                errors[:] = in_doubt
                with self.assertRaisesRegex(BrokerError, "may have been stored"):
                    self.producer.send(self.topic, b"in doubt")
            errors[:] = [moved, damaged, moved]
            self.producer.send(self.topic, b"refused before")
        self.assertEqual(self.stored(), [b"refused before"])

    def test_recreated_topic(self) -> None:
        self.producer.send(self.topic, b"old")
        self.producer.client.any_broker("delete_topic", {"name": self.topic})
        self.producer.client.create_topic(self.topic)
        self.producer.send(self.topic, b"new")
        self.assertEqual(self.stored(), [b"new"])


class Offline(unittest.TestCase):
    def test_rejected_sequence(self) -> None:
        for code, last in (("bad_request", (1, 0)), ("damaged", (None, None))):
            sent: list[tuple[Any, Any]] = []

            def produce(fields: dict[str, int], code: str = code, sent: list[tuple[Any, Any]] = sent) -> dict[str, Any]:
                sent.append((fields.get("producer_epoch"), fields.get("sequence")))
                if fields.get("sequence"):
                    raise BrokerError({"code": code})
                return {}

            sequence = Sequence()
            sequence.send(3, produce)
            sequence.send(1, produce)
            self.assertEqual(sent, [(0, 0), (0, 3), last])

    def test_lookups_share_the_patience_of_a_call(self) -> None:
        now = 0.0

        def wait(seconds: float) -> None:
            nonlocal now
            now += seconds

        with Client("127.0.0.1:1", patience=3) as c, mock.patch("time.monotonic", lambda: now):
            with mock.patch.object(c._closed, "wait", wait), mock.patch.object(c, "_connect", side_effect=Unreachable("down")):
                for call in (lambda: c.produce("t", [], 0), lambda: c.on_coordinator("g", "heartbeat", {})):
                    began = now
                    self.assertRaises(Unreachable, call)
                    self.assertTrue(2 <= now - began <= 3.001, now - began)
