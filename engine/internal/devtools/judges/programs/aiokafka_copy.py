"""Test aiokafka: one producer fills a topic, three transactional workers copy it, and a two-member consumer group reads the copy."""

import asyncio
import contextlib
from importlib.metadata import version

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.errors import CommitFailedError, KafkaError
from brokers import Brokers, run_test
from cluster import assert_exactly_once

RECORDS = 90_000
GROUP = "copy"


async def stop(consumer: AIOKafkaConsumer) -> None:
    """Stop a consumer. aiokafka 0.15 raises CancelledError from stop() if a failed fetch is waiting to retry."""
    stopping = asyncio.create_task(consumer.stop())  # a separate task, so that cancelling the caller still works
    await asyncio.wait([stopping])
    if not stopping.cancelled():
        stopping.result()


async def write(address: str) -> None:
    async with AIOKafkaProducer(bootstrap_servers=address, enable_idempotence=True, acks="all", linger_ms=5) as producer:
        for begin in range(0, RECORDS, 500):
            sent = [await producer.send("in", value=b"%d" % i, partition=i % 3) for i in range(begin, begin + 500)]
            await asyncio.gather(*sent)


async def copy(address: str, partition: int) -> None:
    """Copy a partition, committing records and consumed offsets atomically. After an error, resume from the last commit."""
    of, copied = TopicPartition("in", partition), 0
    while copied < RECORDS // 3:
        consumer = AIOKafkaConsumer(bootstrap_servers=address, group_id=GROUP, enable_auto_commit=False, auto_offset_reset="earliest")
        producer = AIOKafkaProducer(bootstrap_servers=address, transactional_id=f"copy-{partition}", linger_ms=5)
        try:
            await producer.start()  # fences the previous producer and completes its transaction
            await consumer.start()
            consumer.assign([of])
            while (copied := await consumer.position(of)) < RECORDS // 3:
                records = (await consumer.getmany(timeout_ms=500, max_records=500)).get(of, [])
                if records:
                    async with producer.transaction():
                        for r in records:
                            await producer.send("out", value=r.value, partition=partition)
                        await producer.send_offsets_to_transaction({of: records[-1].offset + 1}, GROUP)
        except KafkaError:
            copied = 0
        finally:
            await stop(consumer)
            await producer.stop()


async def read(address: str, found: set[bytes]) -> None:
    # With auto-commit, stop() in aiokafka 0.15 never returns if the coordinator has just failed:
    # it retries the last commit, but no longer looks for the new coordinator.
    member = AIOKafkaConsumer(
        "out",
        bootstrap_servers=address,
        group_id="read",
        enable_auto_commit=False,
        isolation_level="read_committed",
        auto_offset_reset="earliest",
    )
    try:
        await member.start()
        while len(found) < RECORDS:
            batches = await member.getmany(timeout_ms=500)
            for records in batches.values():
                found.update(r.value for r in records)

            if batches:
                with contextlib.suppress(CommitFailedError):  # the new owner reads them again
                    await member.commit()
    finally:
        await stop(member)


async def work(address: str) -> None:
    found: set[bytes] = set()
    everything = asyncio.gather(write(address), *(copy(address, p) for p in range(3)), read(address, found), read(address, found))
    await asyncio.wait_for(everything, 120)


def run(brokers: Brokers) -> str:
    brokers.create("in", "out")
    with brokers.killed():
        asyncio.run(work(brokers.address))
    assert_exactly_once([value for _, value in brokers.read("out", RECORDS)], [b"%d" % i for i in range(RECORDS)])
    return f"aiokafka {version('aiokafka')}: {RECORDS} records written, copied in transactions and read by a group, each once in the copy"


run_test("aiokafka", run)
