"""One client library's producer and consumer, and the check of what they reported.

The programs are in clients/. Their arguments are a name, "produce" or "consume", and the brokers.
The name is also the topic, the group and the client ID.

A producer sends each line of its input, PARTITION:NUMBER, as a value, and prints it once it is
acknowledged. A consumer prints each value that it reads. A second after its first record, it
commits, leaves the group, prints "left" and joins again. It never leaves without a record, since
that would hide a stall. Both exit at any error that their library reports, and are restarted.
"""

import collections
import contextlib
import os
import pathlib
import subprocess
import sys
import threading
from collections.abc import Iterable

from brokers import Brokers

PARTITIONS = 3
SEND_INTERVAL = 0.03  # seconds
RESTART_DELAY = 1.0  # seconds

SOURCES = pathlib.Path(__file__).with_name("clients")
GO = [os.environ["GO_CLIENTS"]]
PYTHON = [sys.executable, str(SOURCES / "python.py")]
NODE = ["node", str(SOURCES / "kafkajs.js")]
JAVA = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
CLIENTS = {
    "franz-go": GO,
    "sarama": GO,
    "kafka-go": GO,
    "java": [*JAVA, "Client"],
    "confluent-kafka": PYTHON,
    "kafka-python": PYTHON,
    "aiokafka": PYTHON,
    "kafkajs": NODE,
    # These two lack the manual's way around their library's fault. See ../outages.fails.
    "aiokafka-auto": PYTHON,
    "kafkajs-mixed": NODE,
}
NOT_IDEMPOTENT = {"kafka-go"}


class Service:
    """A client program that is restarted whenever it exits."""

    def __init__(self, brokers: Brokers, name: str, role: str) -> None:
        self.values: list[str] = []
        self.rejoins = 0
        self.restarts = 0
        self._command = [*CLIENTS[name], name, role, brokers.address]
        self._log = brokers.dir / f"{name}-{role}.log"
        self._stopped = threading.Event()
        self._lock = threading.Lock()  # keeps a restart from following stop()
        self._process = self._start()
        self._thread = threading.Thread(target=self._supervise)
        self._thread.start()

    def _start(self) -> subprocess.Popen[bytes]:
        with open(self._log, "ab") as log:
            pipe = subprocess.PIPE
            return subprocess.Popen(self._command, stdin=pipe, stdout=pipe, stderr=log, bufsize=0)

    def _supervise(self) -> None:
        while True:
            assert self._process.stdout
            for line in self._process.stdout:
                if line == b"left\n":
                    self.rejoins += 1
                elif line.endswith(b"\n"):
                    self.values.append(line.decode().strip())
            self._process.wait()

            self._stopped.wait(RESTART_DELAY)
            with self._lock:
                if self._stopped.is_set():
                    return
                self.restarts += 1
                self._process = self._start()

    def write(self, line: str) -> None:
        """Give the program a line of input, unless it is down."""
        assert self._process.stdin
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.write(f"{line}\n".encode())

    def stop(self) -> None:
        with self._lock:
            self._stopped.set()
            self._process.kill()
        self._thread.join()


class Workload:
    """A producer that gets each value once, and a consumer of its topic."""

    def __init__(self, brokers: Brokers, name: str) -> None:
        self.name = name
        self.sent = 0
        self.producer = Service(brokers, name, "produce")
        self.consumer = Service(brokers, name, "consume")
        self._stopped = threading.Event()
        threading.Thread(target=self._feed).start()

    def _feed(self) -> None:
        while not self._stopped.wait(SEND_INTERVAL):
            self.producer.write(f"{self.sent % PARTITIONS}:{self.sent}")
            self.sent += 1

    def stop(self) -> None:
        self._stopped.set()
        self.producer.stop()
        self.consumer.stop()

    def stalled_since(self, number: int) -> list[int]:
        """Return the partitions where no value from `number` on was acknowledged and read."""
        done = map(parse, set(self.producer.values) & set(self.consumer.values))
        return sorted(set(range(PARTITIONS)) - {p for p, n in done if n >= number})

    def faults(self, stored: list[str]) -> dict[str, list[str]]:
        """Return the affected values by kind of fault. `stored` has each partition in order."""
        acknowledged = set(self.producer.values)
        read = set(self.consumer.values)
        copies = collections.Counter(stored)

        found = {
            "lost": (acknowledged | read) - set(stored),
            "skipped": skipped(list(copies), read),
        }
        if self.name not in NOT_IDEMPOTENT:
            found["doubled"] = {value for value, n in copies.items() if n > 1}
        return {kind: sorted(values, key=parse) for kind, values in found.items() if values}


def parse(value: str) -> tuple[int, int]:
    """Return a value's partition and number."""
    partition, number = value.split(":")
    return int(partition), int(number)


def skipped(stored: Iterable[str], read: set[str]) -> set[str]:
    """Return the values that were not read, although a later one in their partition was."""
    found: set[str] = set()
    unread: dict[int, list[str]] = collections.defaultdict(list)
    for value in stored:
        partition, _ = parse(value)
        if value in read:
            found.update(unread.pop(partition, []))
        else:
            unread[partition].append(value)
    return found
