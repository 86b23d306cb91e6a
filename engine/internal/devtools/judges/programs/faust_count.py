"""Faust counts words in a table. Half way it is stopped, and restores the table from its changelog.

The test uses at-least-once processing, because with exactly_once Faust 0.15.3 may start processing before it knows where the changelog ends.
"""

import os
import pathlib
import signal
import subprocess

from brokers import Brokers, run_test

WORDS, EACH = 20, 500
PYTHON = os.environ["PYTHON"]


def worker(brokers: Brokers) -> subprocess.Popen[bytes]:
    """Start the application and restart it whenever it exits."""
    command = f"trap : TERM; until {PYTHON} -m faust -A faust_job worker -l info --without-web; do :; done"
    with open(brokers.dir / "faust.log", "ab") as log:
        return subprocess.Popen(["sh", "-c", command], cwd=pathlib.Path(__file__).parent, stdout=log, stderr=log, start_new_session=True,
                                env=os.environ | {"BROKERS": brokers.address, "FOLDER": str(brokers.dir / "state")})


def run(brokers: Brokers) -> str:
    brokers.create("words", "counts")
    half = [(f"word {i % WORDS}", "x") for i in range(WORDS * EACH // 2)]
    running = worker(brokers)
    try:
        with brokers.killed(every=10):
            brokers.produce("words", half)
            brokers.read("counts", len(half), longer=0)
            os.killpg(running.pid, signal.SIGTERM)
            running.wait(60)
            running = worker(brokers)
            brokers.produce("words", half)
            found = brokers.read("counts", 2 * len(half), longer=5)
    finally:
        os.killpg(running.pid, 9)
        running.wait()
    missing = {(b"word %d" % w, b"%d" % n) for w in range(WORDS) for n in range(1, EACH + 1)} - set(found)
    assert not missing, f"{len(missing)} missing, such as {list(missing)[:3]}"
    return f"Faust 0.15.6: all {2 * len(half)} counts, although it was stopped and restored its table from the changelog; {len(found) - 2 * len(half)} extra"


run_test("faust", run)
