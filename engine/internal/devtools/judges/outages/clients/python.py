"""A producer or a consumer of the outage suite, with one of the Python clients.

    python.py confluent-kafka|kafka-python|aiokafka|aiokafka-auto produce|consume BROKERS

../workload.py describes the input and the output.
"""

import asyncio
import functools
import os
import sys
import time
from typing import Any

NAME, ROLE, BROKERS = sys.argv[1:]
STAY = 1.0  # seconds in the group, from a member's first record
AWAY = 0.3  # seconds between one member and the next

COMMON: dict[str, Any] = {"bootstrap_servers": BROKERS, "client_id": NAME}
PRODUCER = COMMON | {"acks": "all", "enable_idempotence": True}
CONSUMER = COMMON | {
    "group_id": NAME,
    "auto_offset_reset": "latest",
    "session_timeout_ms": 6000,
    "heartbeat_interval_ms": 1000,
}


def parse(line: str) -> tuple[int, bytes]:
    """Return the partition and the value of a record to produce."""
    return int(line.split(":")[0]), line.strip().encode()


def report(value: bytes, error: object = None) -> None:
    """Print the value, or exit at an error. Clients call this on their own threads."""
    if error:
        print(repr(error), file=sys.stderr, flush=True)
        os._exit(1)
    os.write(sys.stdout.fileno(), value + b"\n")


class Member:
    """Decides when a consumer leaves its group."""

    deadline = float("inf")

    def read(self, value: bytes) -> None:
        report(value)
        self.deadline = min(self.deadline, time.monotonic() + STAY)

    def done(self) -> bool:
        return time.monotonic() > self.deadline


def dotted(settings: dict[str, Any]) -> dict[str, Any]:
    return {name.replace("_", "."): value for name, value in settings.items()}


def produce_confluent() -> None:
    from confluent_kafka import Producer

    producer = Producer(dotted(PRODUCER), on_delivery=lambda error, m: report(m.value(), error))
    for partition, value in map(parse, sys.stdin):
        producer.produce(NAME, value, partition=partition)
        producer.poll(0)


def consume_confluent(member: Member) -> None:
    from confluent_kafka import Consumer, KafkaException

    # As the manual advises: a join whose Metadata request is lost waits for the next refresh.
    consumer = Consumer(dotted(CONSUMER) | {"topic.metadata.refresh.interval.ms": 10_000})
    try:
        consumer.subscribe([NAME])
        while not member.done():
            message = consumer.poll()
            if message.error():
                raise KafkaException(message.error())
            member.read(message.value())
    finally:
        consumer.close()


def produce_kafka_python() -> None:
    from kafka import KafkaProducer

    producer = KafkaProducer(**PRODUCER)
    for partition, value in map(parse, sys.stdin):
        sent = producer.send(NAME, value, partition=partition)
        sent.add_callback(lambda value, _: report(value), value)
        sent.add_errback(report, value)


def consume_kafka_python(member: Member) -> None:
    from kafka import KafkaConsumer

    consumer = KafkaConsumer(NAME, **CONSUMER)
    try:
        while not member.done():
            member.read(next(consumer).value)
    finally:
        consumer.close()


async def produce_aiokafka() -> None:
    from aiokafka import AIOKafkaProducer

    def done(value: bytes, sent: asyncio.Future[object]) -> None:
        report(value, sent.exception())

    async with AIOKafkaProducer(**PRODUCER) as producer:
        while line := await asyncio.to_thread(sys.stdin.readline):
            partition, value = parse(line)
            sent = await producer.send(NAME, value, partition=partition)
            sent.add_done_callback(functools.partial(done, value))


async def consume_aiokafka(member: Member) -> None:
    from aiokafka import AIOKafkaConsumer

    auto = NAME == "aiokafka-auto"  # the default, which the manual advises against
    async with AIOKafkaConsumer(NAME, enable_auto_commit=auto, **CONSUMER) as consumer:
        while not member.done():
            member.read((await consumer.getone()).value)
        if not auto:
            await consumer.commit()


def main() -> None:
    produce, consume = {
        "confluent-kafka": (produce_confluent, consume_confluent),
        "kafka-python": (produce_kafka_python, consume_kafka_python),
        "aiokafka": (
            lambda: asyncio.run(produce_aiokafka()),
            lambda member: asyncio.run(consume_aiokafka(member)),
        ),
    }[NAME.removesuffix("-auto")]

    if ROLE == "produce":
        produce()
        return
    while True:
        consume(Member())
        print("left", flush=True)
        time.sleep(AWAY)


if __name__ == "__main__":
    main()
