"""Kafka Streams counts words exactly once in two processes, while the brokers and one of the processes are killed."""

import os
import struct
import subprocess

from brokers import Brokers, run_test
from cluster import assert_exactly_once

LINES = 5000
JARS = os.environ["JARS"]

SETTINGS = """\
application.id=words
bootstrap.servers={address}
processing.guarantee=exactly_once_v2
commit.interval.ms=100
statestore.cache.max.bytes=0
auto.offset.reset=earliest
session.timeout.ms=6000
heartbeat.interval.ms=1000
state.dir={folder}
default.key.serde=org.apache.kafka.common.serialization.Serdes$StringSerde
default.value.serde=org.apache.kafka.common.serialization.Serdes$StringSerde
"""


def words(brokers: Brokers, process: int) -> subprocess.Popen[bytes]:
    """Start the word count example that ships with Kafka Streams."""
    settings = brokers.dir / f"streams-{process}.properties"
    settings.write_text(SETTINGS.format(address=brokers.address, folder=brokers.dir / f"state-{process}"))
    with open(brokers.dir / f"streams-{process}.log", "wb") as log:
        return subprocess.Popen(
            ["java", "-Xmx512m", "-XX:+UseSerialGC", "-cp", f"{JARS}/*", "org.apache.kafka.streams.examples.wordcount.WordCountDemo", str(settings)],
            stdout=log,
            stderr=log,
        )


def run(brokers: Brokers) -> str:
    brokers.create("streams-plaintext-input", "streams-wordcount-output")
    brokers.produce("streams-plaintext-input", [("", f"to be or not to be {i}") for i in range(LINES)])
    first, second = words(brokers, 1), words(brokers, 2)
    try:
        with brokers.killed():
            brokers.read("streams-wordcount-output", LINES, longer=0)
            first.kill()
            found = brokers.read("streams-wordcount-output", 7 * LINES)
    finally:
        first.kill()
        second.kill()
    often = {b"to": 2 * LINES, b"be": 2 * LINES, b"or": LINES, b"not": LINES} | {b"%d" % i: 1 for i in range(LINES)}
    assert_exactly_once(found, [(word, struct.pack(">q", n)) for word, most in often.items() for n in range(1, most + 1)])
    return f"Kafka Streams 4.4.0: {len(found)} counts, each once, although one of its two processes was killed"


run_test("streams", run)
