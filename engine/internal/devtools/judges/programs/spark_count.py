"""Spark counts words with Structured Streaming. It is killed, and resumes from its checkpoint."""

import os
import pathlib
import subprocess

from brokers import Brokers, run_test
from cluster import wait_until

WORDS, EACH = 1000, 60
PYTHON, JARS = os.environ["PYTHON"], os.environ["JARS"]


def job(brokers: Brokers) -> subprocess.Popen[bytes]:
    """Start the program, which resumes from its checkpoint."""
    program = pathlib.Path(__file__).with_name("spark_job.py")
    with open(brokers.dir / "spark.log", "ab") as log:
        return subprocess.Popen([PYTHON, program, JARS, brokers.address, brokers.dir / "checkpoints"],
                                stdout=log, stderr=log, env=os.environ | {"SPARK_LOCAL_IP": "127.0.0.1"}, start_new_session=True)


def run(brokers: Brokers) -> str:
    brokers.create("words", "counts")
    counts: dict[bytes, int] = {}

    def counted(each: int) -> bool:
        """Report whether every word has reached the given count. A batch that was in flight when Spark was killed is written again."""
        counts.update((word, int(n)) for word, n in brokers.read("counts", WORDS, longer=1))
        return len(counts) == WORDS and min(counts.values()) >= each

    running = job(brokers)
    try:
        with brokers.killed(every=10):
            brokers.produce("words", [(f"word {i % WORDS}", "") for i in range(WORDS * EACH // 2)])
            brokers.read("counts", WORDS, longer=0)
            os.killpg(running.pid, 9)  # kill the process group, which includes the JVM
            running.wait()
            running = job(brokers)
            brokers.produce("words", [(f"word {i % WORDS}", "") for i in range(WORDS * EACH // 2)])
            wait_until("all words to be counted", lambda: counted(EACH))
    finally:
        os.killpg(running.pid, 9)
        running.wait()
    assert set(counts.values()) == {EACH}, f"counts from {min(counts.values())} to {max(counts.values())}, not {EACH}"
    return f"Spark 4.3.0: {WORDS * EACH} words counted, each once, although it was killed and resumed from its checkpoint"


run_test("spark", run)
