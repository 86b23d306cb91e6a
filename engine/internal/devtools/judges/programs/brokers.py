"""Three Logbook broker processes that are killed in rotation while an application uses them.

Each test in this directory runs an application and checks its output. Environment variables:
LOGBOOK is the path of the logbook binary, and WORK a directory for data and logs.
"""

import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator

import confluent_kafka as ck
from cluster import Cluster

PROGRAM = os.environ["LOGBOOK"]
WORK = pathlib.Path(os.environ["WORK"])


_reservations: list[socket.socket] = []


def free_ports(count: int) -> list[int]:
    """Return unused local ports. An idle connection on each keeps the kernel from handing it out while its server is down."""
    ports = []
    for _ in range(count):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            _reservations.extend([socket.create_connection(listener.getsockname()), listener.accept()[0]])
            ports.append(listener.getsockname()[1])
    return ports


class Brokers(Cluster):
    """A local cluster of three broker processes."""

    startup = 30  # seconds until all brokers must be up

    def __init__(self, name: str, proxied: bool = False, min_in_sync: int = 2) -> None:
        """With `proxied`, the brokers advertise other ports, and the caller serves `routes()`."""
        self.dir = WORK / name
        shutil.rmtree(self.dir, ignore_errors=True)
        self.dir.mkdir(parents=True)
        ports = free_ports(6)
        self._peers = ",".join(f"{n}=127.0.0.1:{ports[n - 1]}" for n in (1, 2, 3))
        self._ports = {n: (ports[n - 1], ports[n + 2]) for n in (1, 2, 3)}
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self.kills = 0
        self._min_in_sync = min_in_sync
        self._advertised = dict(zip(self._ports, free_ports(3) if proxied else ports[3:]))
        super().__init__(",".join(f"127.0.0.1:{port}" for port in self._advertised.values()))

    def routes(self) -> dict[int, int]:
        """Return each broker's Kafka port, by the port that it advertises."""
        return {self._advertised[n]: kafka for n, (_, kafka) in self._ports.items()}

    def command(self, n: int) -> list[str]:
        """Return the command line of a broker."""
        own, kafka = self._ports[n]
        return [
            PROGRAM, "serve", "--broker-id", str(n), "--peers", self._peers,
            "--broker-port", str(own), "--kafka-port", str(kafka), "--port", "0",
            "--kafka-advertise", f"127.0.0.1:{self._advertised[n]}",
            "--min-in-sync", str(self._min_in_sync), "--data", str(self.dir / f"data-{n}"),
        ]

    def start(self, n: int) -> None:
        """Start a broker on its existing data directory."""
        with open(self.dir / f"broker-{n}.log", "ab") as log:
            self._processes[n] = subprocess.Popen(self.command(n), stdout=log, stderr=log)

    def stop(self, n: int) -> None:
        """Shut a broker down with SIGTERM."""
        self._processes[n].terminate()
        self._processes[n].wait(120)

    def kill(self, n: int) -> None:
        """Kill a broker with SIGKILL."""
        self._processes[n].send_signal(signal.SIGKILL)
        self._processes[n].wait()
        self.kills += 1

    def __enter__(self) -> Brokers:
        for n in self._ports:
            self.start(n)
        deadline = time.monotonic() + self.startup
        while True:
            try:
                if len(self.admin().list_topics(timeout=2).brokers) == 3:
                    return self
            except ck.KafkaException:
                pass
            if time.monotonic() > deadline:
                self.__exit__()
                raise TimeoutError(f"three brokers did not start in {self.startup} s; see {self.dir}/broker-1.log")

    def __exit__(self, *_: object) -> None:
        for p in self._processes.values():
            p.kill()
            p.wait()

    @contextlib.contextmanager
    def killed(self, after: float = 1, away: float = 2, every: float = 6) -> Iterator[None]:
        """Kill and restart the brokers in rotation until the block ends.

        In seconds, `after` is the delay before the first kill, `away` a broker's downtime, and `every` the time between kills.
        """
        over, before = threading.Event(), self.kills

        def work() -> None:
            pause = after
            while not over.wait(pause):
                n = self.kills % 3 + 1
                self.kill(n)
                over.wait(away)
                self.start(n)
                pause = every - away

        thread = threading.Thread(target=work)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
        assert self.kills > before, f"the work was done within {after} s, before a broker was killed"


def run_test(name: str, work: Callable[[Brokers], str]) -> None:
    """Run a test on a fresh cluster and print the summary that it returns."""
    begun = time.monotonic()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(f"{name} was terminated"))  # SystemExit runs the cleanup that stops the brokers
    try:
        with Brokers(name) as brokers:
            counted = work(brokers)
    except Exception:
        traceback.print_exc(file=sys.stdout)
        print(f"--- FAIL: {name}")
        sys.exit(1)
    print(f"--- PASS: {name} ({time.monotonic() - begun:.0f} s): {counted}; brokers killed: {brokers.kills}")
