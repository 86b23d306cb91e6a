"""Run with pytest; needs confluent-kafka, and logbook on the PATH."""

import json
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from typing import Any
from urllib.request import urlopen

import pytest
from confluent_kafka import Consumer, KafkaException, Producer


class Cluster:
    def __init__(self, addresses: dict[str, str]) -> None:
        self.config: dict[str, Any] = {"bootstrap.servers": addresses["bootstrap_servers"]}
        self.control = addresses["control"]

    def run(self, command: str) -> Any:
        with urlopen(f"{self.control}/{command}", data=b"") as response:
            return json.load(response).get("result")

    def consumer(self, client_id: str) -> Consumer:
        group = {"client.id": client_id, "group.id": "billing", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        consumer = Consumer(self.config | group)
        consumer.subscribe(["orders"])
        return consumer


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    command = ["logbook", "test-server", "--topic", "orders", "--topic", "invoices"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        assert server.stdout
        cluster = Cluster(json.loads(server.stdout.readline()))
        cluster.run("produce/orders/a/b")
        yield cluster
        assert cluster.run("pending") == 0


@pytest.mark.parametrize(("bug", "invoices"), [(True, ["a", "a"]), (False, ["a"])])
def test_producer_without_idempotence(cluster: Cluster, bug: bool, invoices: list[str]) -> None:
    producer = Producer(cluster.config | {"enable.idempotence": not bug})
    cluster.run("drop-response/Produce")
    producer.produce("invoices", b"a")
    assert producer.flush(30) == 0
    assert cluster.run("values/invoices") == invoices


@pytest.mark.parametrize(("bug", "invoices"), [(True, ["b"]), (False, ["a"])])
def test_commit_before_processing(cluster: Cluster, bug: bool, invoices: list[str]) -> None:
    def bill_one() -> None:
        producer, errors = Producer(cluster.config), []
        with closing(cluster.consumer("worker")) as consumer:
            [order] = consumer.consume(1, 30)
            if bug:
                consumer.commit(message=order, asynchronous=False)
            producer.produce("invoices", order.value(), on_delivery=lambda error, _: errors.append(error))
            producer.flush(30)
            if errors[0] is None:
                consumer.commit(message=order, asynchronous=False)

    cluster.run("fail-request/Produce/INVALID_RECORD")
    bill_one()
    bill_one()  # the restart
    assert cluster.run("values/invoices") == invoices


@pytest.mark.parametrize(("bug", "invoices"), [(True, ["a", "a"]), (False, ["a"])])
def test_zombie_consumer(cluster: Cluster, bug: bool, invoices: list[str]) -> None:
    def bill_one(name: str, pause: Callable[[], None]) -> None:
        producer = Producer(cluster.config | {"transactional.id": name})
        producer.init_transactions(30)
        with closing(cluster.consumer(name)) as consumer:
            [order] = consumer.consume(1, 30)
            offsets, membership = consumer.position(consumer.assignment()), consumer.consumer_group_metadata()
            pause()
            producer.begin_transaction()
            producer.produce("invoices", order.value())
            if bug:  # the offset is not part of the transaction, so the group cannot fence it
                producer.commit_transaction(30)
                with suppress(KafkaException):  # fails, but the output is already committed
                    consumer.commit(message=order, asynchronous=False)
                return
            try:
                producer.send_offsets_to_transaction(offsets, membership, 30)
                producer.commit_transaction(30)
            except KafkaException:
                producer.abort_transaction(30)

    def replace_zombie() -> None:
        cluster.run("delay-request/Heartbeat/1h/client=zombie/count=all")
        cluster.run("evict/billing")
        bill_one("successor", lambda: None)
        cluster.run("heal")

    bill_one("zombie", replace_zombie)
    assert cluster.run("values/invoices") == invoices
