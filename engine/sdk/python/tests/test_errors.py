"""Tests of invalid arguments, hung brokers and unexpected responses."""

import http.server
import pathlib
import socket
import sys
import threading
import time
import unittest
import unittest.mock
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "src"))

from logbook_client import BrokerError, Client, Consumer, GroupConsumer, Producer, ProtocolError, Unreachable  # noqa: E402
from logbook_client.client import addresses  # noqa: E402
from logbook_client.connection import decode_frame, encode_frame  # noqa: E402


class FakeBroker:
    """A fake broker with a canned response for each request type."""

    def __init__(self, responses: dict[str, object]) -> None:
        self.responses = responses
        self.requests: list[str] = []
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        self._closed = False
        self._acceptor = threading.Thread(target=self._accept, daemon=True)
        self._acceptor.start()

    def _accept(self) -> None:
        while True:
            c, _ = self._listener.accept()
            if self._closed:
                c.close()
                return
            threading.Thread(target=self._serve, args=(c,), daemon=True).start()

    def _serve(self, c: socket.socket) -> None:
        stream = c.makefile("rb")
        while True:
            head = stream.read(4)
            if len(head) < 4:
                stream.close()
                c.close()
                return
            request = decode_frame(stream.read(int.from_bytes(head, "big")))
            self.requests.append(request["type"])
            payload = {"broker": 1, "version": 1} if request["type"] == "hello" else self.responses[request["type"]]
            kind = "error" if isinstance(payload, dict) and "code" in payload else request["type"]
            c.sendall(encode_frame(request["id"], kind, payload))

    def close(self) -> None:
        # Closing the listener does not end a blocked accept. When a paused process continues, the kernel restarts that
        # call on whichever socket has the same file descriptor by then, which may be the next test's listener.
        self._closed = True
        with socket.create_connection(self._listener.getsockname()):
            self._acceptor.join()
        self._listener.close()


def metadata(address: str) -> dict[str, object]:
    partition = {"leader": 1, "epoch": 1, "replicas": [1], "active": [1]}
    return {"brokers": [{"id": 1, "address": address, "alive": True}], "topics": [{"name": "t", "router": "murmur2", "partitions": [partition]}]}


class Errors(unittest.TestCase):
    def fake(self) -> FakeBroker:
        f = FakeBroker({})
        f.responses["metadata"] = metadata(f.address)
        self.addCleanup(f.close)
        return f

    def test_leader_cut_off_from_the_cluster(self) -> None:
        old, new = self.fake(), self.fake()
        old.responses["metadata"]["brokers"].append({"id": 2, "address": new.address, "alive": True})
        old.responses["list_offsets"] = {"code": "unavailable", "message": "broker 1 has lost contact with the controller"}
        new.responses["list_offsets"] = {"offset": 7}
        with Client(old.address) as c:
            self.assertEqual(c.on_leader("t", 0, "list_offsets", {})["offset"], 7)

    def test_addresses(self) -> None:
        self.assertEqual(addresses("a:1, b:2"), ["a:1", "b:2"])
        self.assertEqual(addresses("a:1,"), ["a:1"])
        self.assertEqual(addresses("logbook://a:1/"), ["a:1"])
        self.assertEqual(addresses("LOGBOOK://a:1 ; b:2"), ["a:1", "b:2"])
        for wrong_scheme in ("http://a:1", "kafka://a:1", "a:1/t", "u:p@a:1", "1=a:1"):
            with self.assertRaises(ValueError, msg=wrong_scheme):
                addresses(wrong_scheme)
        for wrong in (None, 9400, b"a:1", [b"a:1"]):
            with self.assertRaises(TypeError):
                addresses(wrong)  # type: ignore[arg-type]
        for k in ({"timeout": 0}, {"timeout": -1}, {"patience": -1}):
            with self.assertRaises(ValueError):
                Client("a:1", **k)  # type: ignore[arg-type]
        with self.assertRaises(TypeError):
            Client("a:1", timeout="5")  # type: ignore[arg-type]
        self.assertEqual(addresses(["a:1 ", "[::1]:2"]), ["a:1", "[::1]:2"])
        for bad in ("", "host", "host:", ":9400", "host:port", "host:0", "host:70000", "host:-1", "host:\u0661"):
            with self.assertRaises(ValueError, msg=bad):
                addresses(bad)
        with self.assertRaises(ValueError):
            Producer("127.0.0.1")

    def test_hung_bootstrap_broker(self) -> None:
        hung = socket.create_server(("127.0.0.1", 0))  # the kernel accepts connections, but nothing responds
        self.addCleanup(hung.close)
        good = self.fake()
        with Client(f"127.0.0.1:{hung.getsockname()[1]},{good.address}") as c:
            began = time.monotonic()
            for _ in range(20):
                c.metadata()
            self.assertLess(time.monotonic() - began, 9.0)

    def test_redirect_loop_backs_off(self) -> None:
        a, b = self.fake(), self.fake()
        a.responses["produce"] = {"code": "not_leader", "message": "ask the other", "address": b.address}
        b.responses["produce"] = {"code": "not_leader", "message": "ask the other", "address": a.address}
        with Producer(a.address, patience=2.0) as p, self.assertRaises(BrokerError):
            p.send("t", b"x")
        self.assertLess(len(a.requests) + len(b.requests), 60)

    def test_a_web_server(self) -> None:
        web = http.server.ThreadingHTTPServer(("127.0.0.1", 0), http.server.BaseHTTPRequestHandler)
        http.server.BaseHTTPRequestHandler.log_message = lambda *_: None  # type: ignore[method-assign]
        threading.Thread(target=web.serve_forever, daemon=True).start()
        self.addCleanup(web.server_close)
        self.addCleanup(web.shutdown)
        began = time.monotonic()
        with Client(f"127.0.0.1:{web.server_address[1]}") as c, self.assertRaises((ProtocolError, Unreachable)) as caught:
            c.metadata()
        self.assertLess(time.monotonic() - began, 9.0)
        self.assertIn("HTTP", str(caught.exception))

    def test_unresolvable_advertised_address(self) -> None:
        seed = self.fake()
        seed.responses["metadata"] = metadata("broker-7.invalid:9400")
        find = socket.getaddrinfo

        def found(host: str, *rest: Any) -> Any:
            if host.endswith(".invalid"):
                raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
            return find(host, *rest)

        with unittest.mock.patch("socket.getaddrinfo", found), Producer(seed.address, patience=0.5) as p, self.assertRaises(Unreachable) as caught:
            p.send("t", b"x")
        self.assertIn("LOGBOOK_ADVERTISE", str(caught.exception))

    def test_invalid_arguments(self) -> None:
        """Invalid arguments raise TypeError or ValueError before any request is sent."""
        broker = self.fake()
        client, producer = Client(broker.address), Producer(broker.address)
        consumer = Consumer(broker.address, "t")
        for wrong, call in (
            ("the topic name must be a string, not 5", lambda: producer.send(5, b"v")),  # type: ignore[arg-type]
            ("the topic name must be a string, not b't'", lambda: producer.send(b"t", b"v")),  # type: ignore[arg-type]
            ("the topic name must be a string", lambda: client.metadata(None)),  # type: ignore[arg-type]
            ("the topic name must be a string", lambda: Consumer(broker.address, ["t"])),  # type: ignore[arg-type]
            ("int\\(time.time\\(\\) \\* 1000\\)", lambda: producer.send("t", b"v", timestamp_ms=time.time())),  # type: ignore[arg-type]
            ("milliseconds since 1970", lambda: client.offset_at("t", 0, time.time())),  # type: ignore[arg-type]
            ("the number of partitions must be an integer, not '3'", lambda: client.create_topic("t", "3")),  # type: ignore[arg-type]
            ("an offset must be an integer, not '0'", lambda: client.fetch("t", 0, "0")),  # type: ignore[arg-type]
            ("an offset must be an integer", lambda: consumer.seek("end")),  # type: ignore[arg-type]
            ("wait must be a number of seconds, not None", lambda: consumer.fetch(wait=None)),  # type: ignore[arg-type]
            ("wait must be a number of seconds, not '1'", lambda: client.fetch("t", 0, 0, wait="1")),  # type: ignore[arg-type]
            ("max_bytes must be an integer, not 1.5", lambda: client.fetch("t", 0, 0, max_bytes=1.5)),  # type: ignore[arg-type]
            ("a record must be a pair, \\(key, value\\), not bytes", lambda: producer.send_batch("t", [b"value"])),  # type: ignore[list-item]
            ("a header must be a pair, \\(name, value\\), not 5", lambda: producer.send("t", b"v", partition=0, headers=[5])),  # type: ignore[list-item]
            ("session_timeout .* seconds, not '5'", lambda: GroupConsumer(broker.address, "g", "t", session_timeout="5")),  # type: ignore[arg-type]
            ("the topic name must be a string, not 5", lambda: GroupConsumer(broker.address, "g", [5])),  # type: ignore[list-item]
            ("the topic name must be a string, not b't'", lambda: GroupConsumer(broker.address, "g", b"t")),  # type: ignore[arg-type]
            ("a record must be a pair, \\(key, value\\), not bytes", lambda: producer.send_batch("t", [b"ab"])),  # type: ignore[list-item]
            ("tls must be True or an ssl.SSLContext, not '/ca.pem'", lambda: Client(broker.address, tls="/ca.pem")),  # type: ignore[arg-type]
            ("the token must be a string, not bytes", lambda: Client(broker.address, token=b"secret")),  # type: ignore[arg-type]
            ("the password must be a string, not bytes", lambda: Client(broker.address, user="a", password=b"secret")),  # type: ignore[arg-type]
            ("an offset must be an integer, not '3'", lambda: client.delete_records("t", 0, "3")),  # type: ignore[arg-type]
            ("the group name must be a string, not 5", lambda: GroupConsumer(broker.address, 5, ["t"])),  # type: ignore[arg-type]
        ):
            with self.assertRaisesRegex(TypeError, wrong):
                call()
        for wrong, call in (
            ("an offset is -1; it must be at least 0", lambda: consumer.seek(-1)),
            ("start is -1", lambda: Consumer(broker.address, "t", start=-1)),
            ("the group name 'caf\\\\udce9' contains a lone surrogate", lambda: GroupConsumer(broker.address, "caf\udce9", "t")),
            ("the topic name .* contains a lone surrogate", lambda: client.metadata("\ud800")),
            ("the token contains a lone surrogate", lambda: Client(broker.address, token="\ud800")),
            ("contains a lone surrogate", lambda: producer.send("t", b"v", partition=0, headers={"\ud800": b"1"})),
        ):
            with self.assertRaisesRegex(ValueError, wrong):
                call()
        self.assertEqual(broker.requests, [])

    def test_invalid_partitions(self) -> None:
        f = self.fake()
        with Producer(f.address) as p:
            began = time.monotonic()
            with self.assertRaises(ValueError):
                p.send("t", b"x", partition=-2)
            with self.assertRaises(BrokerError) as caught:
                p.send("t", b"x", partition=7)
            self.assertEqual(caught.exception.code, "unknown_partition")
            self.assertLess(time.monotonic() - began, 5.0)
            for wrong in ("0", 1.5, True):
                with self.assertRaises(TypeError):
                    p.send("t", b"x", partition=wrong)  # type: ignore[arg-type]
            with self.assertRaises(TypeError):
                p.send("t", b"x", headers={"h": "text"})  # type: ignore[dict-item]


if __name__ == "__main__":
    unittest.main()
