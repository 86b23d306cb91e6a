"""Tests of group members with many partitions."""

import os
import pathlib
import signal
import sys
import threading
import time
import unittest
import unittest.mock
import warnings
from collections import Counter

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "src"))

from logbook_client import Client, Consumer, GroupConsumer, Producer, Record, Unreachable  # noqa: E402
from logbook_client.connection import Connection  # noqa: E402
from test_client import Broker, OneBroker  # noqa: E402


class Partitions(OneBroker):
    def topic(self, name: str, partitions: int) -> tuple[Producer, GroupConsumer]:
        producer = Producer(self.address)
        self.addCleanup(producer.close)
        producer.client.create_topic(name, partitions)
        member = GroupConsumer(self.address, name, name)
        self.addCleanup(member.close)
        return producer, member

    def test_a_producer_notices_added_partitions(self) -> None:
        producer, _ = self.topic("grows", 1)
        producer.send("grows", b"x")
        producer.client.any_broker("alter_topic", {"name": "grows", "partitions": 3})
        with unittest.mock.patch("logbook_client.client.METADATA_MAX_AGE", 0.0):
            self.assertEqual({producer.send("grows", b"x").partition for _ in range(3)}, {0, 1, 2})

    def test_readers_restart_in_a_recreated_topic(self) -> None:
        producer, member = self.topic("recreated", 1)
        consumer = Consumer(self.address, "recreated")
        self.addCleanup(consumer.close)
        for count in (3, 1, 4):  # shorter than its predecessor, then longer
            values = [b"%d of %d" % (i, count) for i in range(count)]
            producer.send_batch("recreated", [(None, value) for value in values])
            self.assertEqual([r.value for r in consumer.fetch(wait=20.0)], values)
            self.assertEqual([r.value for r in member.fetch(wait=20.0)], values)
            producer.client.any_broker("delete_topic", {"name": "recreated"})
            producer.client.create_topic("recreated", 1)

    def test_one_wait_covers_all_partitions(self) -> None:
        producer, member = self.topic("wait", 300)
        asked: Counter[int] = Counter()
        request = Client._fetch_request

        def counted(client: Client, topic: str, partition: int, offset: int, wait: float, max_bytes: int) -> dict[str, object]:
            asked[partition] += 1
            return request(client, topic, partition, offset, wait, max_bytes)

        member._data._fetch_request = counted.__get__(member._data)  # type: ignore[method-assign]
        began = time.monotonic()
        for partition in (299, 0, 150):
            sender = threading.Timer(0.3, producer.send, ("wait", b"x", None, partition))
            sender.start()
            self.assertEqual([r.partition for r in member.fetch(wait=30.0)], [partition])
            sender.join()
        waits = 3 + (time.monotonic() - began) // 5
        self.assertLessEqual(max(asked.values()), waits, "an idle partition is polled once per wait")

    def test_stored_records_are_returned_without_waiting(self) -> None:
        producer, member = self.topic("at-once", 40)
        for i in range(120):
            at = producer.send("at-once", b"%d" % i, partition=i * 7 % 40)
            # A wait that returns early leaves requests in flight, which must not count as empty responses.
            found = member.fetch(wait=5.0 if i % 3 == 0 else 0.0)
            self.assertEqual([(r.partition, r.offset) for r in found], [(at.partition, at.offset)], i)
        self.assertEqual(member.fetch(), [])

    def test_each_record_once_and_in_order(self) -> None:
        producer, member = self.topic("all", 50)

        def send() -> None:
            for i in range(600):
                producer.send_batch("all", [(None, b"%d" % i)] * (1 + i % 3), partition=i * i % 50)

        sender = threading.Thread(target=send)
        sender.start()
        seen: dict[int, list[int]] = {}
        calls = 0
        while sum(map(len, seen.values())) < 1200:
            calls += 1
            records = member.fetch(wait=0.0 if calls % 5 == 0 else 10.0, max_bytes=(1 << 20, 100)[calls % 2])
            for r in records:
                seen.setdefault(r.partition, []).append(r.offset)
            if records and calls % 50 == 0:  # seek back to reread the last record
                member.seek("all", records[-1].partition, records[-1].offset)
                seen[records[-1].partition].pop()
        sender.join()
        self.assertEqual(member.fetch(wait=0.1), [])
        for partition, offsets in seen.items():
            self.assertEqual(offsets, list(range(len(offsets))), partition)

    def test_concurrent_fetches(self) -> None:
        producer, member = self.topic("two", 20)
        for i in range(20):
            producer.send_batch("two", [(None, b"%d" % n) for n in range(i * 50, i * 50 + 50)], partition=i)
        seen: list[bytes | None] = []

        def read() -> None:
            while len(seen) < 1000:
                seen.extend(r.value for r in member.fetch(wait=0.1, max_bytes=50))

        readers = [threading.Thread(target=read) for _ in range(2)]
        for reader in readers:
            reader.start()
        for reader in readers:
            reader.join()
        self.assertEqual(sorted(int(v or b"") for v in seen), list(range(1000)))

    def test_an_interrupt_loses_nothing(self) -> None:
        producer, member = self.topic("interrupt", 20)
        for i in range(20):
            producer.send("interrupt", b"x", partition=i)
        poll_responses = Connection.poll_responses

        def interrupted(connection: Connection) -> list[dict[str, object]]:
            if poll_responses(connection):
                raise KeyboardInterrupt
            return []

        with unittest.mock.patch.object(Connection, "poll_responses", interrupted), self.assertRaises(KeyboardInterrupt):
            member.fetch(wait=30.0)
        seen = [r.partition for _ in range(20) for r in member.fetch(wait=30.0)]
        self.assertEqual(sorted(seen), list(range(20)))

    def test_busy_partition_does_not_starve_others(self) -> None:
        producer, member = self.topic("busy", 30)
        producer.send_batch("busy", [(None, b"x" * 100)] * 5000, partition=3)
        for wait in (5.0, 0.0):
            others = set(range(30)) - {3}
            for partition in others:
                producer.send("busy", b"y", partition=partition)
            busy = 0
            while others:
                records: list[Record] = member.fetch(wait=wait, max_bytes=1)
                busy += records[0].partition == 3
                others -= {r.partition for r in records}
            self.assertLess(busy, 2400, "the other partitions were served before the busy one was drained")

    def test_broker_restart(self) -> None:
        first = Broker()
        port = first.address.rpartition(":")[2]
        with Producer(first.address) as producer:
            producer.client.create_topic("again", 20)
            with GroupConsumer(first.address, "again", "again") as member:
                seen: list[tuple[int, bytes | None]] = []
                for i in range(60):
                    if i == 30:
                        first.process.kill()
                        first.process.wait()
                        second = Broker("--data", first.dir.name, "--broker-port", port)
                        self.addCleanup(first.stop)
                        self.addCleanup(second.stop)
                    producer.send("again", b"%d" % i, partition=i % 20)
                    if i % 4 == 0:
                        seen += [(r.partition, r.value) for r in member.fetch(wait=10.0)]
                while len(seen) < 60:
                    seen += [(r.partition, r.value) for r in member.fetch(wait=10.0)]
                self.assertEqual(sorted(seen), sorted((i % 20, b"%d" % i) for i in range(60)))

    def test_hung_broker(self) -> None:
        broker = Broker()
        self.addCleanup(broker.stop)
        with Producer(broker.address) as producer:
            producer.client.create_topic("hung", 10)
            with GroupConsumer(broker.address, "hung", "hung", timeout=1.0) as member:
                self.assertEqual(member.fetch(wait=0.1), [])
                member._data.patience = 0.4
                broker.process.send_signal(signal.SIGSTOP)
                try:
                    began = time.monotonic()
                    with self.assertRaises(Unreachable):
                        member.fetch(wait=0.1)
                    self.assertLess(time.monotonic() - began, 20.0)
                finally:
                    broker.process.send_signal(signal.SIGCONT)
                    member._data.patience = 30.0
                for partition in range(10):
                    producer.send("hung", b"x", partition=partition)
                seen: list[int] = []
                while len(seen) < 10:
                    seen += [r.partition for r in member.fetch(wait=5.0)]
                self.assertEqual(sorted(seen), list(range(10)))

    def test_initial_positions(self) -> None:
        producer, member = self.topic("new", 60)
        for partition in (0, 7, 59):
            producer.send_batch("new", [(None, b"x")] * 3, partition=partition)
        producer.client.delete_records("new", 7, 2)
        for reset, want in (("latest", {0: 3, 7: 3, 59: 3}), ("earliest", {7: 2})):
            with GroupConsumer(self.address, f"new-{reset}", "new", reset=reset) as other:
                self.assertEqual({p: offset for (_, p), offset in other._positions.items() if offset}, want)

    def test_long_poll_does_not_block_other_threads(self) -> None:
        producer, _ = self.topic("threads", 1)
        found: list[Record] = []
        reader = threading.Thread(target=lambda: found.extend(producer.client.fetch("threads", 0, 0, wait=50.0)[0]))
        began = time.monotonic()
        reader.start()
        while len(producer.client._open) < 2:  # wait until the fetch holds its own connection
            producer.client.latest("threads", 0)
        producer.send("threads", b"x")
        reader.join()
        self.assertEqual([r.value for r in found], [b"x"])
        self.assertLess(time.monotonic() - began, 40.0)

    @unittest.skipUnless(hasattr(os, "fork"), "no fork here")
    def test_a_fork(self) -> None:
        """Both processes can use the producer, but only the parent can use the member."""
        producer, member = self.topic("fork", 2)
        producer.send("fork", b"before", partition=0)
        self.assertEqual(len(member.fetch(wait=5.0)), 1)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)  # forking with a heartbeat thread is safe: the child does not use it
            child = os.fork()
        if child == 0:
            status = 1
            try:
                for _ in range(100):
                    producer.send("fork", b"child", partition=1)
                producer.close()
                try:
                    member.fetch()
                except Exception as e:
                    status = 0 if "create a new one after a fork" in str(e) else 2
                member.close()
            finally:
                os._exit(status)
        for _ in range(100):
            producer.send("fork", b"parent", partition=0)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
        count: Counter[bytes | None] = Counter()
        while sum(count.values()) < 200:
            count.update(r.value for r in member.fetch(wait=5.0))
        self.assertEqual(count, {b"child": 100, b"parent": 100})
        self.assertTrue(member.commit(), "it is still a member")


if __name__ == "__main__":
    unittest.main()
