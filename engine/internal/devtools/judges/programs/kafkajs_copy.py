"""KafkaJS writes a topic; while brokers are killed, it copies the topic in transactions and reads the copy with two consumers."""

import pathlib
import subprocess

from brokers import Brokers, run_test
from cluster import assert_exactly_once

RECORDS = 30_000


def run(brokers: Brokers) -> str:
    script = pathlib.Path(__file__).with_suffix(".js")
    with subprocess.Popen(["node", str(script), brokers.address, str(RECORDS)], stdout=subprocess.PIPE, text=True) as program:
        try:
            assert program.stdout is not None and program.stdout.readline() == "ready\n"
            with brokers.killed():
                assert program.wait(180) == 0
        finally:
            program.kill()
    assert_exactly_once([value for _, value in brokers.read("out", RECORDS)], [b"%d" % i for i in range(RECORDS)])
    return f"KafkaJS: {RECORDS} records copied in transactions and read by a group, each once in the copy"


run_test("kafkajs", run)
