"""Tests of where readers resume, and of what a commit reports."""

import itertools
import time
import unittest
from unittest import mock

from test_client import OneBroker

from logbook_client import Client, Consumer, GroupConsumer, Producer, Unreachable
from logbook_client.connection import Connection


def offsets(reader, count):
    """Return the offsets of the next records, at least ``count`` unless they take 20 s."""
    out = []
    while len(out) < count and (records := reader.fetch(wait=20.0)):
        out += [r.offset for r in records]
    return out


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the condition stayed false"
        time.sleep(0.02)


class Positions(OneBroker):
    def setUp(self):
        self.topic = self.id().rpartition(".")[2]
        self.producer = Producer(self.address)
        self.addCleanup(self.producer.close)
        self.client = self.producer.client
        self.client.create_topic(self.topic)
        self.fill(5)

    def fill(self, count, partition=0):
        self.producer.send_batch(self.topic, [(None, b"x")] * count, partition=partition)

    def recreate(self):
        self.client.any_broker("delete_topic", {"name": self.topic})
        self.client.create_topic(self.topic)
        self.fill(8)

    def add_partition(self):
        self.client.any_broker("alter_topic", {"name": self.topic, "partitions": 2})
        self.client.metadata(self.topic)
        self.fill(3, partition=1)

    def join(self, **options):
        member = GroupConsumer(self.address, self.topic, self.topic, session_timeout=6, **options)
        self.addCleanup(member.close)
        return member

    def committed(self):
        reply = self.client.on_coordinator(self.topic, "fetch_offsets", {"group": self.topic})
        return [o["offset"] for o in reply["offsets"]]

    def test_fetch_names_the_epoch_of_its_offset(self):
        """The broker needs it to report lost records whose offsets it has reused."""
        self.client.fetch(self.topic, 0, 0)
        epoch = self.client.topic(self.topic)["partitions"][0]["epoch"]
        self.assertEqual(self.client._fetch_request(self.topic, 0, 5, 0.0, 1)["offset_epoch"], epoch)
        self.assertNotIn("offset_epoch", self.client._fetch_request(self.topic, 0, 4, 0.0, 1))

    def test_new_group_commits_its_start(self):
        self.join(reset="latest").close()
        self.fill(2)
        self.assertEqual(offsets(self.join(reset="latest"), 2), [5, 6])

    def test_reset_is_committed(self):
        self.join(reset="latest").close()
        self.fill(5)
        self.client.delete_records(self.topic, 0, 7)
        with self.join(reset="latest") as member:
            self.assertEqual(member.fetch(), [])
        self.fill(2)
        self.assertEqual(offsets(self.join(reset="latest"), 2), [10, 11])

    def test_reset_does_not_commit_held_records(self):
        member = self.join(reset="latest")
        self.fill(2)
        self.assertEqual(offsets(member, 2), [5, 6])
        self.fill(3)
        self.client.delete_records(self.topic, 0, 9)
        self.assertEqual(member.fetch(), [])
        self.assertEqual(self.committed(), [5])
        self.assertTrue(member.commit())
        self.assertEqual(self.committed(), [10])

    def test_added_partition_is_read_from_its_start(self):
        self.join(reset="latest").close()
        self.add_partition()
        self.assertEqual(offsets(self.join(reset="latest"), 3), [0, 1, 2])

    def test_start_below_the_log_start(self):
        self.client.delete_records(self.topic, 0, 3)
        with Consumer(self.address, self.topic, start=0, reset="latest") as consumer:
            self.assertEqual(offsets(consumer, 2), [3, 4])

    def test_recreation_before_the_first_fetch(self):
        with Consumer(self.address, self.topic, start="latest") as consumer:
            self.assertEqual(consumer.position, 5)
            member = self.join(reset="latest")
            self.recreate()
            for reader in (consumer, member):
                self.assertEqual(offsets(reader, 8), list(range(8)))
        self.assertEqual(self.committed(), [0])

    def test_late_commit(self):
        member = self.join()
        offsets(member, 5)
        self.recreate()
        self.assertFalse(member.commit())
        self.assertEqual(self.committed(), [])
        self.assertEqual(offsets(member, 8), list(range(8)))
        self.assertTrue(member.commit())
        self.assertEqual(self.committed(), [8])

    def test_commit_after_a_rebalance(self):
        self.add_partition()
        member = self.join()
        for commit_first, comes_back in itertools.product((False, True), repeat=2):
            self.fill(1, partition=0)
            self.fill(1, partition=1)
            while member.fetch(wait=0.0):
                pass
            if commit_first:
                self.assertTrue(member.commit())

            other = self.join()
            wait_until(lambda: len(member.assignment) == 1)
            if comes_back:
                other.close()
                wait_until(lambda: len(member.assignment) == 2)
            self.assertEqual(member.commit(), commit_first)
            self.assertTrue(member.commit(), "a loss is reported once")
            other.close()
            wait_until(lambda: len(member.assignment) == 2)

    def test_undecided_offset_is_not_a_start(self):
        call = self.client.on_coordinator
        begin = {"producer": {"transactional_id": "p", "id": -1, "epoch": -1}, "timeout_ms": 600_000}
        producer = {**call("p", "begin_producer", begin)["producer"], "transactional_id": "p"}
        call("p", "add_to_transaction", {"producer": producer, "groups": [self.topic]})
        pending = [{"topic": self.topic, "partition": 0, "offset": 3}]
        call(self.topic, "commit_offsets", {"group": self.topic, "offsets": pending, "producer": producer})

        member = self.join()
        self.assertEqual(member.assignment, [])
        call("p", "end_transaction", {"producer": producer, "commit": True})
        self.assertEqual(offsets(member, 2), [3, 4])


class Patience(OneBroker):
    def call_with_failures(self, seconds, cause, failures):
        """Make a call whose first attempts each take ``seconds`` and fail. Return the attempts made, and whether it succeeded."""
        now, attempts = [0.0], []

        def call(*_):
            attempts.append(None)
            if len(attempts) > failures:
                return {}
            now[0] += seconds
            raise Unreachable("the connection broke") from cause

        with Client(self.address, timeout=10, patience=30) as client:
            client.metadata()
            with mock.patch.object(Connection, "call", call), mock.patch("logbook_client.client.time", monotonic=lambda: now[0]):
                try:
                    client.any_broker("metadata", {})
                except Unreachable:
                    return len(attempts), False
        return len(attempts), True

    def test_pause_costs_no_patience(self):
        for cause in (ConnectionError(), TimeoutError()):
            self.assertEqual(self.call_with_failures(3600, cause, failures=1), (2, True))

    def test_silent_broker_fails_on_time(self):
        self.assertEqual(self.call_with_failures(20, TimeoutError(), failures=100), (2, False))


if __name__ == "__main__":
    unittest.main()
