"""MirrorMaker 2 copies topics both ways between Apache Kafka and three brokers: records, settings and groups' offsets.

LOGBOOK_TEST_KAFKA is the address of Apache Kafka, and JARS a folder with MirrorMaker.
"""

import os
import subprocess

from brokers import Brokers, free_ports, run_test
from cluster import Cluster, assert_exactly_once, wait_until

RECORDS = 5000
KAFKA = os.environ["LOGBOOK_TEST_KAFKA"]
JARS = os.environ["JARS"]

SETTINGS = """\
clusters=kafka,logbook
kafka.bootstrap.servers={kafka}
logbook.bootstrap.servers={logbook}
kafka->logbook.enabled=true
kafka->logbook.topics=orders
logbook->kafka.enabled=true
logbook->kafka.topics=flights
groups=readers
dedicated.mode.enable.internal.rest=true
listeners=http://127.0.0.1:{port}
kafka.exactly.once.source.support=enabled
logbook.exactly.once.source.support=enabled
kafka.config.storage.replication.factor=1
kafka.offset.storage.replication.factor=1
kafka.status.storage.replication.factor=1
kafka->logbook.replication.factor=3
logbook->kafka.replication.factor=1
kafka->logbook.offset-syncs.topic.replication.factor=1
logbook->kafka.checkpoints.topic.replication.factor=1
logbook->kafka.heartbeats.topic.replication.factor=1
kafka->logbook.heartbeats.topic.replication.factor=3
refresh.topics.interval.seconds=2
refresh.groups.interval.seconds=2
sync.topic.configs.interval.seconds=2
emit.checkpoints.interval.seconds=2
sync.group.offsets.enabled=true
sync.group.offsets.interval.seconds=2
offset.lag.max=10
"""

# Configs of the source topics, including one that has no effect in Logbook.
ORDERS = {"cleanup.policy": "compact", "max.compaction.lag.ms": "86400000", "flush.messages": "10000"}
FLIGHTS = {"retention.ms": "7200000", "segment.jitter.ms": "1000"}


def run(brokers: Brokers) -> str:
    kafka = Cluster(KAFKA)
    kafka.create("orders", partitions=1, replicas=1, settings=ORDERS)
    brokers.create("flights", partitions=1, settings=FLIGHTS)
    kafka.produce("orders", [(f"order {i}", str(i)) for i in range(RECORDS)])
    brokers.produce("flights", [(f"flight {i}", str(i)) for i in range(RECORDS)])
    file = brokers.dir / "mirror.properties"
    file.write_text(SETTINGS.format(kafka=KAFKA, logbook=brokers.address, port=free_ports(1)[0]))
    with open(brokers.dir / "mirror.log", "wb") as log:
        mirror = subprocess.Popen(["java", "-Xmx1g", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                                   "-cp", f"{JARS}/*", "org.apache.kafka.connect.mirror.MirrorMaker", str(file)],
                                  stdout=log, stderr=log)
    try:
        wait_until("copies of both topics", lambda: "kafka.orders" in brokers.topics() and "logbook.flights" in kafka.topics())
        with brokers.killed():
            kafka.produce("orders", [(f"order {i}", str(i)) for i in range(RECORDS, 2 * RECORDS)])
            brokers.produce("flights", [(f"flight {i}", str(i)) for i in range(RECORDS, 2 * RECORDS)])
            orders = brokers.read("kafka.orders", 2 * RECORDS)
            flights = kafka.read("logbook.flights", 2 * RECORDS)
        for source, target, topic, copy, settings in [(kafka, brokers, "orders", "kafka.orders", ORDERS),
                                                      (brokers, kafka, "flights", "logbook.flights", FLIGHTS)]:
            wait_until(f"settings of {copy}",
                       lambda target=target, copy=copy, settings=settings: settings.items() <= target.settings(copy).items())  # type: ignore[misc]
            source.commit("readers", topic, RECORDS)
            wait_until(f"offsets for {copy}", lambda target=target, copy=copy: target.committed("readers", copy) > 0)  # type: ignore[misc]
    finally:
        mirror.terminate()
        mirror.wait(30)
    for found in (orders, flights):
        assert_exactly_once([value for _, value in found], [b"%d" % i for i in range(2 * RECORDS)])
    return f"MirrorMaker 2 of Kafka 4.4.0: {len(orders)} records to Logbook and {len(flights)} from it, " \
        f"each once, with {len(ORDERS) + len(FLIGHTS)} settings and the groups' offsets"


run_test("mirrormaker", run)
