"""The outages. Each runs while the clients work, and leaves all three brokers running."""

import dataclasses
import math
import time
from collections.abc import Callable

import confluent_kafka as ck
from brokers import Brokers
from cluster import wait_until
from proxy import Proxy

# Seconds.
DOWNTIME = 3  # after the broker has left the ISRs
UPTIME = 5  # after it has rejoined them
SETTLE = 1  # for a setting to reach each broker, or a request its replicas


def await_cluster(what: str, condition: Callable[[], bool]) -> None:
    """Wait for a condition whose requests fail while a leader or a coordinator moves."""

    def holds() -> bool:
        try:
            return condition()
        except ck.KafkaException:
            return False

    wait_until(what, holds)


@dataclasses.dataclass
class Stage:
    """What an outage acts on."""

    brokers: Brokers
    proxy: Proxy
    clients: list[str]  # which are also the topics

    def await_in_sync(self, replicas: int) -> None:
        await_cluster(f"{replicas} in-sync replicas", lambda: self.brokers.isr_sizes() == {replicas})

    def restart(self, n: int, stop: Callable[[int], None]) -> None:
        stop(n)
        self.await_in_sync(2)
        time.sleep(DOWNTIME)

        self.brokers.start(n)
        self.await_in_sync(3)
        time.sleep(UPTIME)

    def require_in_sync(self, replicas: int) -> None:
        self.brokers.configure(self.clients, "min.insync.replicas", str(replicas))
        time.sleep(SETTLE)

    def await_held_producers(self) -> None:
        def all_held() -> bool:
            return {c.client_id for c in self.proxy.held()} >= set(self.clients)

        wait_until("a Produce request from every client", all_held)
        time.sleep(SETTLE)


def rolling_stop(stage: Stage) -> None:
    for n in 1, 2, 3:
        stage.restart(n, stage.brokers.stop)


def rolling_kill(stage: Stage) -> None:
    for n in 1, 2, 3:
        stage.restart(n, stage.brokers.kill)


def stop_and_kill(stage: Stage) -> None:
    stage.restart(1, stage.brokers.stop)
    stage.restart(2, stage.brokers.kill)
    stage.restart(3, stage.brokers.stop)


def moved_coordinator(stage: Stage) -> None:
    """Force what a consumer meets if its coordinator moves between its join and its OffsetFetch."""
    for _ in range(2):
        stage.proxy.misdirect.update(stage.clients)
        wait_until("an OffsetFetch from every client", lambda: not +stage.proxy.misdirect)
        time.sleep(UPTIME)


def lost_acknowledgement(stage: Stage) -> None:
    """Force an outage to end among a producer's retries, of which the first is already stored."""
    stage.brokers.stop(3)
    stage.await_in_sync(2)
    time.sleep(UPTIME)

    # One request is stored, and its connection breaks before the response.
    stage.proxy.produce_limit = 1
    stage.await_held_producers()
    stage.require_in_sync(3)
    for connection in stage.proxy.held():
        connection.broken = True

    # Too few replicas refuse its retry, and the request after it.
    stage.proxy.produce_limit = 2
    stage.await_held_producers()

    # The requests behind those two arrive after the outage.
    stage.require_in_sync(2)
    stage.proxy.produce_limit = math.inf
    stage.brokers.start(3)
    stage.await_in_sync(3)


@dataclasses.dataclass
class Scenario:
    outage: Callable[[Stage], None]
    min_in_sync: int = 2  # of every topic, including the coordinators' own


SCENARIOS = {
    "stop": Scenario(rolling_stop),
    "kill": Scenario(rolling_kill),
    "too-few-replicas": Scenario(stop_and_kill, min_in_sync=3),
    "moved-coordinator": Scenario(moved_coordinator),
    "lost-acknowledgement": Scenario(lost_acknowledgement),
}
