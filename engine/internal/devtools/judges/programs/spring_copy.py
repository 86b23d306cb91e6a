"""Spring Kafka copies orders in transactions and sends malformed ones to a dead-letter topic."""

import os
import subprocess

from brokers import Brokers, run_test
from cluster import assert_exactly_once

ORDERS = 3000
CLASSES = os.environ["CLASSES"]


def run(brokers: Brokers) -> str:
    with open(brokers.dir / "spring.log", "wb") as log:
        program = subprocess.Popen(["java", "-Xmx512m", "-XX:+UseSerialGC", "-cp", CLASSES, "Spring", brokers.address],
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
    assert program.stdin is not None and program.stdout is not None
    try:
        client = program.stdout.readline().strip()
        orders = [("bad" if i % 1000 == 500 else "order") + f" {i}" for i in range(ORDERS)]
        good = [o.encode() for o in orders if o.startswith("order")]
        bad = [o.encode() for o in orders if o.startswith("bad")]
        with brokers.killed():
            brokers.produce("orders", [(str(i), order) for i, order in enumerate(orders)])
            copies = brokers.read("copies", len(good))
        dead = brokers.read("orders.DLT", len(bad))
    finally:
        program.stdin.close()
        program.wait(30)
    assert_exactly_once([value for _, value in copies], good)
    assert_exactly_once([value for _, value in dead], bad)
    return f"Spring Kafka 4.2.1 with {client}: {len(copies)} orders copied once, {len(dead)} malformed ones dead-lettered once"


run_test("spring", run)
