"""Flink copies records in transactions. It is killed, and resumes from its last checkpoint."""

import os
import pathlib
import subprocess

from brokers import Brokers, run_test
from cluster import assert_exactly_once

RECORDS = 60_000
PYTHON, JARS = os.environ["PYTHON"], os.environ["JARS"]


def checkpoints(brokers: Brokers) -> list[pathlib.Path]:
    """Return the finished checkpoints, oldest first."""
    return sorted((brokers.dir / "checkpoints").glob("*/chk-*/_metadata"), key=lambda file: file.stat().st_mtime)


def job(brokers: Brokers) -> subprocess.Popen[bytes]:
    """Start the program from its latest checkpoint."""
    last = [str(file.parent) for file in checkpoints(brokers)[-1:]]
    program = pathlib.Path(__file__).with_name("flink_job.py")
    with open(brokers.dir / "flink.log", "ab") as log:
        return subprocess.Popen([PYTHON, program, JARS, brokers.address, brokers.dir / "checkpoints", *last],
                                stdout=log, stderr=log, env=os.environ | {"JVM_ARGS": "-Xmx768m -XX:+UseSerialGC"}, start_new_session=True)


def run(brokers: Brokers) -> str:
    brokers.create("in", "out")
    records = [(str(i), f"record {i}") for i in range(RECORDS)]
    running = job(brokers)
    try:
        with brokers.killed(every=10):
            brokers.produce("in", records[: RECORDS // 2])
            brokers.read("out", RECORDS // 4, longer=0)
            os.killpg(running.pid, 9)  # kill the process group, which includes the JVM
            running.wait()
            before = len(checkpoints(brokers))
            running = job(brokers)
            brokers.produce("in", records[RECORDS // 2 :])
            found = brokers.read("out", RECORDS, longer=5)
    finally:
        os.killpg(running.pid, 9)
        running.wait()
    assert before, "Flink had made no checkpoint when it was killed"
    assert_exactly_once(found, [(key.encode(), value.encode()) for key, value in records])
    return f"Flink 2.4.0: {len(found)} records copied, each once, although it was killed and resumed from a checkpoint"


run_test("flink", run)
