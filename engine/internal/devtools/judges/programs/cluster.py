"""Client helpers and assertions for a Logbook or Apache Kafka cluster."""

import collections
import contextlib
import time
from collections.abc import Callable, Iterable, Mapping

import confluent_kafka as ck
from confluent_kafka import admin as ckadmin


class Cluster:
    """Client helpers for the cluster at a bootstrap address."""

    def __init__(self, address: str) -> None:
        self.address = address

    def client(self, **settings: object) -> dict[str, object]:
        """Return a client's configuration. Underscores in keyword names become dots."""
        return {"bootstrap.servers": self.address, "log_level": 0} | {name.replace("_", "."): value for name, value in settings.items()}

    def admin(self) -> ckadmin.AdminClient:
        """Return a client that manages topics."""
        return ckadmin.AdminClient(self.client())

    def topics(self) -> set[str]:
        """Return the names of all topics."""
        return set(self.admin().list_topics(timeout=20).topics)

    def create(self, *topics: str, partitions: int = 3, replicas: int = 3, settings: Mapping[str, str] | None = None) -> None:
        """Create topics."""
        new = [ckadmin.NewTopic(t, partitions, replicas, config=dict(settings or {})) for t in topics]
        admin = self.admin()  # keep a reference: a garbage-collected client cancels its requests
        for made in admin.create_topics(new, operation_timeout=20).values():
            made.result(30)

    def settings(self, topic: str) -> dict[str, str]:
        """Return the configs that are set on a topic."""
        of = ckadmin.ConfigResource(ckadmin.ConfigResource.Type.TOPIC, topic)
        admin = self.admin()
        found = admin.describe_configs([of])[of].result(20)
        return {name: c.value for name, c in found.items() if c.source == ckadmin.ConfigSource.DYNAMIC_TOPIC_CONFIG.value}

    def configure(self, topics: Iterable[str], name: str, value: str) -> None:
        """Set a config of several topics."""
        entry = ckadmin.ConfigEntry(name, value, incremental_operation=ckadmin.AlterConfigOpType.SET)
        changes = [ckadmin.ConfigResource("topic", t, incremental_configs=[entry]) for t in topics]
        admin = self.admin()
        for changed in admin.incremental_alter_configs(changes).values():
            changed.result(30)

    def isr_sizes(self) -> set[int]:
        """Return the sizes of all partitions' ISRs."""
        topics = self.admin().list_topics(timeout=3).topics
        return {len(p.isrs) for t in topics.values() for p in t.partitions.values()}

    def produce(self, topic: str, records: Iterable[tuple[str, str]]) -> None:
        """Write keys and values, and wait until all are stored."""
        failed: list[ck.KafkaError] = []
        producer = ck.Producer(self.client(enable_idempotence=True, linger_ms=20))
        for key, value in records:
            while True:
                try:
                    producer.produce(topic, key=key, value=value, on_delivery=lambda error, _: failed.append(error) if error else None)
                    break
                except BufferError:
                    producer.poll(1)
            producer.poll(0)
        left = producer.flush(90)
        assert left == 0 and not failed, f"{topic}: {left} records were not stored, {failed[:3]}"

    def read(self, topic: str, count: int, longer: float = 2, timeout: float = 60) -> list[tuple[bytes, bytes]]:
        """Return keys and values of the committed records of a topic.

        Stop after `longer` idle seconds once `count` records have arrived, or after `timeout` idle seconds before that.
        """
        consumer = ck.Consumer(self.client(group_id="judge", enable_auto_commit=False, isolation_level="read_committed", auto_offset_reset="earliest"))
        partitions = consumer.list_topics(topic, timeout=20).topics[topic].partitions
        consumer.assign([ck.TopicPartition(topic, p, 0) for p in partitions])
        out: list[tuple[bytes, bytes]] = []
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            records = [(m.key() or b"", m.value() or b"") for m in consumer.consume(1000, 0.2) if not m.error()]
            if records:
                out += records
                deadline = time.monotonic() + (timeout if len(out) < count else longer)
        consumer.close()
        return out

    def values(self, topic: str, partitions: int) -> list[str]:
        """Return a topic's values up to the end of each partition, however many there are."""
        config = self.client(group_id="judge", enable_auto_commit=False, enable_partition_eof=True)
        out = []
        unfinished = set(range(partitions))
        with contextlib.closing(ck.Consumer(config)) as consumer:
            consumer.assign([ck.TopicPartition(topic, p, 0) for p in unfinished])
            while unfinished:
                m = consumer.poll(60)
                assert m is not None, f"{topic}: partitions {unfinished} were not read to the end"
                if not m.error():
                    out.append(m.value().decode())
                elif m.error().code() == ck.KafkaError._PARTITION_EOF:
                    unfinished.discard(m.partition())
        return out

    def commit(self, group: str, topic: str, offset: int, partitions: int = 1) -> None:
        """Commit an offset of the first partitions, for a group without members."""
        consumer = ck.Consumer(self.client(group_id=group))
        offsets = [ck.TopicPartition(topic, p, offset) for p in range(partitions)]
        failed = [p for p in consumer.commit(offsets=offsets, asynchronous=False) if p.error]
        consumer.close()
        assert not failed, f"group {group} could not commit {failed}"

    def committed(self, group: str, topic: str) -> int:
        """Return a group's committed offset of partition 0, or a negative number if there is none."""
        consumer = ck.Consumer(self.client(group_id=group))
        offset: int = consumer.committed([ck.TopicPartition(topic, 0)], timeout=20)[0].offset
        consumer.close()
        return offset


def assert_exactly_once(found: Iterable[object], wanted: Iterable[object]) -> None:
    """Assert that each value occurs in `found` exactly as often as in `wanted`."""
    have, want = collections.Counter(found), collections.Counter(wanted)
    missing, more = want - have, have - want
    assert not missing and not more, f"{missing.total()} missing, such as {list(missing)[:3]}; {more.total()} extra, such as {list(more)[:3]}"


def wait_until(what: str, true: Callable[[], bool]) -> None:
    """Poll until the condition holds, for two minutes at most."""
    deadline = time.monotonic() + 120
    while not true():
        assert time.monotonic() < deadline, f"timed out after two minutes waiting for {what}"
        time.sleep(0.5)
