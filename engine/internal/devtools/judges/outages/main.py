"""Runs every client through each outage, on a new cluster. ../README.md lists the settings."""

import contextlib
import os
import pathlib
import signal
import sys
import time
import traceback
from collections.abc import Collection

from apache import ApacheBrokers
from brokers import Brokers
from proxy import Proxy
from scenarios import SCENARIOS, Stage, await_cluster
from workload import CLIENTS, PARTITIONS, Workload

PATIENCE = 75  # seconds for a client to make progress
EXPECTED = pathlib.Path(__file__).parents[1] / "outages.fails"


def selected(variable: str, known: Collection[str]) -> list[str]:
    names = os.environ.get(variable, "").replace(",", " ").split()
    for name in names:
        if name not in known:
            sys.exit(f"{variable} has the unknown name {name!r}; choose from: {' '.join(known)}")
    return list(dict.fromkeys(names or known))


def expected_reason(client: str, fault: str) -> str | None:
    for line in EXPECTED.read_text().splitlines():
        fields = line.split(maxsplit=2)
        if fields[:2] == [client, fault]:
            return fields[2]
    return None


def await_progress(workloads: list[Workload]) -> set[str]:
    """Wait for new records to pass through each partition, and for each consumer to rejoin.

    Return the clients that stall instead.
    """
    marks = [(w, w.sent, w.consumer.rejoins) for w in workloads]
    deadline = time.monotonic() + PATIENCE
    while True:
        stalled = {
            w.name
            for w, sent, rejoins in marks
            if w.stalled_since(sent) or w.consumer.rejoins == rejoins
        }
        if not stalled or time.monotonic() > deadline:
            return stalled
        time.sleep(0.5)


def judge(w: Workload, stored: list[str], stalled: bool) -> bool:
    """Print a client's results, and report whether it passed."""
    print(
        f"    {w.name:15} {len(w.producer.values):5} acknowledged, {w.consumer.rejoins:2} rejoins;"
        f" restarts: producer {w.producer.restarts}, consumer {w.consumer.restarts}"
    )

    faults = {kind: f"{len(v)} records, such as {v[:3]}" for kind, v in w.faults(stored).items()}
    if stalled:
        faults["stalled"] = (
            f"for {PATIENCE} s; of {w.sent} records, the last acknowledged are"
            f" {w.producer.values[-3:]}, and the last read {w.consumer.values[-3:]}"
        )

    passed = True
    for kind, detail in faults.items():
        reason = expected_reason(w.name, kind)
        print(f"        {kind} {detail}: " + (f"expected, {reason}" if reason else "UNEXPECTED"))
        passed = passed and reason is not None
    return passed


def run(name: str, brokers: Brokers, clients: list[str]) -> bool:
    with Proxy(brokers.routes()) as proxy, brokers, contextlib.ExitStack() as running:
        stage = Stage(brokers, proxy, clients)
        brokers.create(*clients, partitions=PARTITIONS)
        await_cluster("the topics", lambda: brokers.topics() >= set(clients))
        stage.await_in_sync(3)

        for client in clients:
            await_cluster(f"{client}'s coordinator", lambda: brokers.committed(client, client) < 0)
            brokers.commit(client, client, 0, PARTITIONS)

        workloads = []
        for client in clients:
            workloads.append(Workload(brokers, client))
            running.callback(workloads[-1].stop)
        stalled = await_progress(workloads)
        assert not stalled, f"{stalled} made no progress before the outage"

        SCENARIOS[name].outage(stage)
        stalled = await_progress(workloads)
        running.close()

        verdicts = []
        for w in workloads:
            await_cluster(f"a commit of {w.name}", lambda: brokers.committed(w.name, w.name) > 0)
            verdicts.append(judge(w, brokers.values(w.name, PARTITIONS), w.name in stalled))
        return all(verdicts)


def main() -> None:
    # SystemExit runs the cleanup that stops the brokers and the clients.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("outages: terminated before the end"))
    cluster = ApacheBrokers if os.environ.get("APACHE") == "1" else Brokers
    clients = selected("CLIENTS", CLIENTS)

    failed = False
    for name in selected("OUTAGES", SCENARIOS):
        print(f"=== RUN {name}")
        began = time.monotonic()
        brokers = cluster(name, proxied=True, min_in_sync=SCENARIOS[name].min_in_sync)
        try:
            passed = run(name, brokers, clients)
        except Exception:
            traceback.print_exc()
            passed = False

        result = f"{name} ({time.monotonic() - began:.0f} s)"
        print(f"--- PASS: {result}" if passed else f"--- FAIL: {result}; see {brokers.dir}")
        failed = failed or not passed
    sys.exit(int(failed))


if __name__ == "__main__":
    main()
