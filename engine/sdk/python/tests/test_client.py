"""Tests against a broker process. LOGBOOK_BINARY is the path of the logbook binary."""

import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "src"))

from logbook_client import BrokerError, Client, Consumer, GroupConsumer, LogbookError, OffsetOutOfRange, Producer, ProtocolError, Unreachable  # noqa: E402
from logbook_client.client import to_base64  # noqa: E402
from logbook_client.connection import decode_frame, encode_frame  # noqa: E402
from logbook_client.routing import partition_for  # noqa: E402


class Offline(unittest.TestCase):
    """Tests that need no broker."""

    def test_frames(self) -> None:
        frame = encode_frame(7, "fetch", {"offset": 2**53 + 1})
        self.assertEqual(len(frame) - 4, int.from_bytes(frame[:4], "big"))
        self.assertEqual(decode_frame(frame[4:])["payload"]["offset"], 9007199254740993)
        for bad in (b"hello", b"[]", b'{"v":2,"type":"x"}', b'{"v":1}', b"[" * 100_000):
            with self.assertRaises(ProtocolError):
                decode_frame(bad)

    def test_connection_refused(self) -> None:
        with socket.socket() as reserved:  # reserves a port without listening
            reserved.bind(("127.0.0.1", 0))
            with Client(f"127.0.0.1:{reserved.getsockname()[1]}", patience=0.1) as c, self.assertRaises(Unreachable):
                c.metadata()

    def test_wrong_arguments(self) -> None:
        with self.assertRaises(ValueError):
            Client([])
        reserved = socket.socket()
        self.addCleanup(reserved.close)
        reserved.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{reserved.getsockname()[1]}"
        with Producer([address]) as p:
            with self.assertRaises(TypeError):
                p.send("t", "text")  # type: ignore[arg-type]
            with self.assertRaises(ValueError):
                p.send("t", b"x", partition=-2)
        with self.assertRaises(ValueError):
            Client(address, password="wonderland")

    def test_partitioners_match_the_broker(self) -> None:
        table = pathlib.Path(__file__).parents[4] / "testdata" / "routing.tsv"
        checked = 0
        for line in table.read_text().splitlines():
            if not line or line.startswith("#"):
                continue
            key_hex, count, *expected = line.split("\t")
            for rule, want in zip(("sha256", "fnv1a", "murmur2"), expected):
                self.assertEqual(partition_for(rule, bytes.fromhex(key_hex), int(count)), int(want), (rule, key_hex))
                checked += 1
        self.assertGreater(checked, 20)

    def test_crc32_partitioner(self) -> None:
        # The standard check value of CRC-32 has its top bit set, so it also shows that the hash is unsigned.
        for count in (1, 3, 7, 1000):
            self.assertEqual(partition_for("crc32", b"123456789", count), 0xCBF43926 % count)


class Broker:
    """A broker subprocess with an empty data directory."""

    def __init__(self, *flags: str) -> None:
        self.dir = tempfile.TemporaryDirectory()
        ports = ["--port", "0", "--broker-port", "0", "--kafka-port", "0"]
        self.process = subprocess.Popen(
            [os.environ["LOGBOOK_BINARY"], "serve", *ports, "--data", self.dir.name, "--log-format", "json", *flags],
            stderr=subprocess.PIPE,
            text=True,
        )
        assert self.process.stderr is not None
        for line in self.process.stderr:
            entry = json.loads(line)
            if entry["msg"] == "broker is serving":
                self.address: str = entry["address"]
                break
        self.log = self.process.stderr
        self.drain = threading.Thread(target=self.log.read, daemon=True)
        self.drain.start()

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(20)
        self.drain.join()
        self.log.close()
        self.dir.cleanup()


@unittest.skipUnless(os.environ.get("LOGBOOK_BINARY"), "LOGBOOK_BINARY is not set")
class Users(unittest.TestCase):
    """Tests against a broker that requires authentication."""

    def test_password_or_token(self) -> None:
        broker = Broker("--authenticate", "true", "--token", "the token of this test")
        self.addCleanup(broker.stop)
        set_user = [os.environ["LOGBOOK_BINARY"], "user", "set", "alice", "--broker", broker.address, "--token", "the token of this test"]
        subprocess.run(set_user, input="wonderland\n", text=True, check=True, stdout=subprocess.DEVNULL)
        with Producer(broker.address, user="alice", password="wonderland") as p:
            p.client.create_topic("flights")
            p.send("flights", b"delayed")
        with Consumer(broker.address, "flights", token="the token of this test") as c:
            self.assertEqual([r.value for r in c.fetch()], [b"delayed"])
        with GroupConsumer(broker.address, "dashboards", ["flights"], user="alice", password="wonderland") as member:
            self.assertEqual(read(member, 1), {b"delayed"})
        for wrong in ({"user": "alice", "password": "guess"}, {"user": "bob", "password": "wonderland"}, {"token": "guess"}, {}):
            with Client(broker.address, patience=0.1, **wrong) as client:  # type: ignore[arg-type]
                with self.assertRaises(BrokerError) as caught:
                    client.metadata()
                self.assertEqual(caught.exception.code, "unauthorized", wrong)


@unittest.skipUnless(os.environ.get("LOGBOOK_BINARY"), "LOGBOOK_BINARY is not set")
class OneBroker(unittest.TestCase):
    """Tests that share a broker."""

    broker: Broker
    address: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.broker = Broker()
        cls.address = cls.broker.address

    @classmethod
    def tearDownClass(cls) -> None:
        cls.broker.stop()


class Online(OneBroker):
    def test_headers_and_large_records(self) -> None:
        with Producer(self.address) as p:
            p.client.create_topic("headers")
            pairs = [("null", None), ("empty", b""), ("twice", b"1"), ("twice", b"2")]
            p.send("headers", b"x", headers=pairs)
            with Consumer(self.address, "headers", 0) as c:
                self.assertEqual(list(c.fetch()[0].headers), pairs)
            for size in (2 << 20, 30 << 20):
                with self.assertRaises(BrokerError) as caught:
                    p.send("headers", b"x" * size)
                self.assertEqual(caught.exception.code, "too_large", size)
            many = [(None, b"x" * 100)] * 100_000
            with self.assertRaisesRegex(BrokerError, "100000 records is too large, and none was stored; send fewer.*16777216") as caught:
                p.send_batch("headers", many)
            self.assertEqual(caught.exception.code, "too_large")
            self.assertEqual(p.send("headers", b"after").offset, 1)

    def test_produce_and_consume(self) -> None:
        with Producer([self.address]) as p:
            p.client.create_topic("flights", partitions=3)
            first = p.send("flights", b"a", partition=1, headers={"h": b"v"}, timestamp_ms=12345)
            self.assertEqual((first.partition, first.offset, first.timestamp_ms), (1, 0, 12345))
            p.send("flights", None, key=b"", partition=1)
            p.send_batch("flights", [(None, b"c"), (None, b"d")], partition=1)
            keyed = {p.send("flights", b"x", key=b"DTW", partition=any_one).partition for any_one in (None, -1, None, -1)}
            self.assertEqual(len(keyed), 1)
            turns = [p.send("flights", b"y").partition for _ in range(3)]
            self.assertEqual(turns, [0, 1, 2])
        with Consumer([self.address], "flights", 1) as c:
            records = c.fetch()[:4]
            self.assertEqual([r.value for r in records], [b"a", None, b"c", b"d"])
            self.assertEqual([r.key for r in records], [None, b"", None, None])
            self.assertEqual(records[0].headers, (("h", b"v"),))
            c.seek(2)
            self.assertEqual(c.fetch()[0].value, b"c")
            c.seek(10**6)
            with self.assertRaises(BrokerError) as caught:
                c.fetch()
            self.assertEqual(caught.exception.code, "offset_out_of_range")
            self.assertEqual(caught.exception.log_start, 0)

    def test_crc32_routing_matches_the_broker(self) -> None:
        with Producer(self.address) as p:
            p.client.create_topic("crc", partitions=7, router="crc32")
            for key in (b"", b"123456789", b"\xff\x00", "Zürich".encode(), *(b"key %d" % i for i in range(10))):
                request = {"topic": "crc", "partition": -1, "records": [{"key": to_base64(key), "value": None}]}
                self.assertEqual(p.send("crc", None, key=key).partition, p.client.any_broker("produce", request)["partition"], key)

    def test_integer_like_arguments(self) -> None:
        class Int64:  # like NumPy's: not an int, but supports __index__
            def __init__(self, value: int) -> None:
                self.value = value

            def __index__(self) -> int:
                return self.value

        zero: Any = Int64(0)
        with Producer([self.address]) as p:
            client = p.client
            client.create_topic("numbers", partitions=Int64(1), replication=Int64(1))  # type: ignore[arg-type]
            at = p.send("numbers", memoryview(b"a"), partition=zero, timestamp_ms=Int64(12345))  # type: ignore[arg-type]
            self.assertEqual((at.partition, at.timestamp_ms), (0, 12345))
            self.assertEqual(client.fetch("numbers", zero, zero, max_bytes=Int64(100))[0][0].value, b"a")  # type: ignore[arg-type]
            five: Any = Int64(5)
            self.assertEqual([client.earliest("numbers", zero), client.latest("numbers", zero), client.offset_at("numbers", zero, five)], [0, 1, 0])
            with Consumer([self.address], "numbers", zero, start=zero) as c:
                self.assertEqual(c.fetch()[0].partition, 0)
                c.seek(zero)
                self.assertEqual(len(c.fetch()), 1)
            self.assertEqual(client.delete_records("numbers", zero, Int64(1)), 1)  # type: ignore[arg-type]

    def test_garbage_collected_member_leaves(self) -> None:
        """Rerunning a notebook cell drops the previous member, which must release its partitions."""
        with Client([self.address]) as client:
            client.create_topic("cells", partitions=2)
        member = GroupConsumer([self.address], "notebook", "cells", session_timeout=5.0)
        first = member.member_id
        member = GroupConsumer([self.address], "notebook", "cells", session_timeout=5.0)
        wait_until(lambda: len(member.assignment) == 2)
        self.assertNotEqual(member.member_id, first)
        wait_until(member.commit)
        member.close()

    def test_unclosed_member_leaves_at_exit(self) -> None:
        """The program's next run gets the partitions without waiting for a session timeout."""
        with Client([self.address], timeout=float("inf")) as client:
            client.create_topic("runs")
        program = (
            "import sys; sys.path[:] = sys.argv[2].split('|'); from logbook_client import GroupConsumer; "
            "member = GroupConsumer(sys.argv[1], 'scripts', 'runs', session_timeout=60); member.fetch()"
        )
        subprocess.run([sys.executable, "-c", program, self.address, "|".join(sys.path)], check=True)
        began = time.monotonic()
        with GroupConsumer([self.address], "scripts", "runs", session_timeout=60) as member:
            self.assertEqual(member.assignment, [("runs", 0)])
        self.assertLess(time.monotonic() - began, 30.0)

    def test_reset(self) -> None:
        """Records deleted by retention raise an error unless a reset policy is set."""
        for reset in ("error", "earliest", "latest"):
            topic = f"overtaken-{reset}"
            with Producer([self.address]) as p:
                p.client.create_topic(topic)
                for v in (b"0", b"1", b"2", b"3"):
                    p.send(topic, v)
                first = Consumer([self.address], topic, reset=reset)
                member = GroupConsumer([self.address], topic, [topic], reset=reset)
                if reset == "latest":
                    member.seek(topic, 0, 0)
                self.assertEqual(p.client.delete_records(topic, 0, 2), 2)
                first.seek(1)
                for reader, seek in ((first, first.seek), (member, lambda offset: member.seek(topic, 0, offset))):
                    if reset == "error":
                        for _ in range(2):
                            with self.assertRaises(OffsetOutOfRange) as caught:
                                reader.fetch(wait=5.0)
                            e = caught.exception
                            self.assertEqual((e.topic, e.partition, e.log_start, e.log_end), (topic, 0, 2, 4))
                            self.assertIn(f"offset {e.position} of {topic}/0 is below the log start offset 2", str(e))
                        seek(3)
                    want = b"3" if reset == "error" else b"2"  # a seek never leads to the end
                    self.assertEqual(next_value(reader), want)
                first.close()
                member.close()
        with self.assertRaises(ValueError):
            Consumer([self.address], "t", reset="sometimes")

    def test_errors_are_clear(self) -> None:
        with Producer([self.address], patience=0.3) as p:
            with self.assertRaises(BrokerError) as caught:
                p.send("nothing", b"x")
            self.assertEqual(caught.exception.code, "unknown_topic")
            with self.assertRaises(BrokerError) as caught:
                p.client.create_topic("../up")
            self.assertEqual(caught.exception.code, "bad_request")
            p.close()
            with self.assertRaises(LogbookError):
                p.send("nothing", b"x", partition=0)

    def test_group_of_two(self) -> None:
        with Producer([self.address]) as p:
            p.client.create_topic("shared", partitions=4)
            for i in range(40):
                p.send("shared", str(i).encode())
        a = GroupConsumer([self.address], "g", ["shared"], session_timeout=5.0)
        self.assertEqual(len(a.assignment), 4)
        b = GroupConsumer([self.address], "g", ["shared"], session_timeout=5.0)
        wait_until(lambda: len(a.assignment) == 2 and len(b.assignment) == 2)
        self.assertEqual(set(a.assignment) & set(b.assignment), set())
        seen = read(a, 20) | read(b, 20)
        self.assertEqual(seen, {str(i).encode() for i in range(40)})
        self.assertTrue(a.commit() and b.commit())
        # When b's session expires, a gets all partitions.
        b.stop_heartbeats()
        wait_until(lambda: len(a.assignment) == 4)
        self.assertGreater(a.generation, 2)
        self.assertFalse(b.commit(), "an evicted member cannot commit")
        b.close()
        with Producer([self.address]) as p:
            p.send("shared", b"late")
        self.assertEqual(read(a, 1), {b"late"})
        a.commit()
        a.close()
        with GroupConsumer([self.address], "g", ["shared"]) as c:
            self.assertEqual(c.fetch(wait=0.3), [], "all is committed")

    def test_commits_only_changed_offsets(self) -> None:
        with Producer([self.address]) as p:
            p.client.create_topic("wide", partitions=50)
            with GroupConsumer([self.address], "wide-ones", ["wide"]) as member:
                sent: list[int] = []
                ask = member._data.on_coordinator

                def noted(group: str, kind: str, payload: Any, extra: float = 0.0) -> dict[str, Any]:
                    sent.append(len(payload["offsets"]))
                    return ask(group, kind, payload, extra)

                member._data.on_coordinator = noted  # type: ignore[method-assign]
                self.assertTrue(member.commit())
                p.send("wide", b"x", partition=7)
                self.assertEqual(read(member, 1), {b"x"})
                self.assertTrue(member.commit() and member.commit())
                self.assertEqual(sent, [50, 1, 1])
        with Client([self.address]) as c:
            committed = c.on_coordinator("wide-ones", "fetch_offsets", {"group": "wide-ones"})["offsets"]
        self.assertEqual([o["offset"] for o in committed], [int(i == 7) for i in range(50)])

    def test_handling_timeout(self) -> None:
        with Producer([self.address]) as p:
            p.client.create_topic("slow", partitions=1)
            p.send("slow", b"one", timestamp_ms=0)
            p.send("slow", b"two")
        with GroupConsumer([self.address], "slow-ones", ["slow"], session_timeout=5.0, handling_timeout=0.3) as hung:
            first = hung.fetch(wait=5, max_bytes=1)
            self.assertEqual([(r.value, r.timestamp_ms) for r in first], [(b"one", 0)])
            wait_until(lambda: hung.assignment == [])
            self.assertFalse(hung.commit(), "a member that left cannot commit")
            with GroupConsumer([self.address], "slow-ones", ["slow"]) as other:
                self.assertEqual(read(other, 2), {b"one", b"two"}, "uncommitted records are redelivered")
            self.assertEqual(read(hung, 2), {b"one", b"two"}, "the next fetch rejoins")


def next_value(reader: Consumer | GroupConsumer) -> bytes | None:
    while True:
        records = reader.fetch(wait=5.0)
        if records:
            return records[0].value


def read(member: GroupConsumer, n: int) -> set[bytes]:
    out: list[bytes] = []
    while len(out) < n:
        out += [r.value or b"" for r in member.fetch(wait=5.0)]
    return set(out)


def wait_until(condition) -> None:  # type: ignore[no-untyped-def]
    waiter = threading.Event()
    for _ in range(3000):
        if condition():
            return
        waiter.wait(0.01)
    raise AssertionError("timed out waiting for the condition")


if __name__ == "__main__":
    unittest.main()
