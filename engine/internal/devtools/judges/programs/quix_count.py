"""quixstreams counts words exactly once. Halfway through, its state directory is deleted, and it restores the state from the changelog."""

import shutil
from importlib.metadata import version

import confluent_kafka as ck
from brokers import Brokers, run_test
from cluster import assert_exactly_once
from quixstreams import Application, State
from quixstreams.exceptions.base import QuixException

WORDS, EACH = 20, 1000


def count(_: str, state: State) -> str:
    n = (state.get("count") or 0) + 1
    state.set("count", n)
    return str(n)


def application(brokers: Brokers) -> Application:
    """Return a word count application whose state is backed by a changelog topic."""
    settings = {"auto_offset_reset": "earliest", "processing_guarantee": "exactly-once", "commit_interval": 0.5, "loglevel": "ERROR"}
    # A failed run can leave a stale member, whose session the next run must wait out.
    extra = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 1000}
    app = Application(broker_address=brokers.address, consumer_group="count", state_dir=str(brokers.dir / "state"), consumer_extra_config=extra, **settings)
    words = app.topic("words", key_deserializer="str", value_deserializer="str")
    counts = app.topic("counts", key_serializer="str", value_serializer="str")
    app.dataframe(words).apply(count, stateful=True).to_topic(counts)
    return app


def run(brokers: Brokers) -> str:
    brokers.create("words", "counts")
    found: list[tuple[bytes, bytes]] = []
    runs = 0
    for half in (1, 2):
        shutil.rmtree(brokers.dir / "state", ignore_errors=True)
        brokers.produce("words", [(f"word {i % WORDS}", "x") for i in range(WORDS * EACH // 2)])
        with brokers.killed(every=20):
            while len(found) < half * WORDS * EACH // 2:
                runs += 1
                assert runs < 20, f"{len(found)} counts after {runs - 1} runs"
                try:
                    application(brokers).run(timeout=5)
                except (QuixException, ck.KafkaException):
                    pass  # the application exits if an assigned partition is unavailable; restart it
                found = brokers.read("counts", half * WORDS * EACH // 2, longer=1, timeout=3)
    assert_exactly_once(found, [(b"word %d" % w, b"%d" % n) for w in range(WORDS) for n in range(1, EACH + 1)])
    return f"quixstreams {version('quixstreams')}: {len(found)} counts, each once, in {runs} runs, with the state restored from its changelog half way"


run_test("quixstreams", run)
