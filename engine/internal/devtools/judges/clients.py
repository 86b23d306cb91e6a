"""Tests confluent-kafka, kafka-python and kcat against a broker at localhost:9092.

Results are printed in the format of go test. Arguments select the tests; the default is all.
"run clients" creates the environment and starts the broker.
"""

import subprocess
import sys
import traceback
import uuid

import confluent_kafka as ck
import kafka
from confluent_kafka import admin as cadmin
from kafka import admin as kadmin

AT = "localhost:9092"


def named(what: str) -> str:
    return f"{what}-{uuid.uuid4().hex[:8]}"


def confluent_topics() -> None:
    a, topic = cadmin.AdminClient({"bootstrap.servers": AT}), named("topics")
    a.create_topics([cadmin.NewTopic(topic, 4, 1, config={"cleanup.policy": "compact"})])[topic].result(10)
    a.create_partitions([cadmin.NewPartitions(topic, 6)])[topic].result(10)
    assert len(a.list_topics(topic, timeout=10).topics[topic].partitions) == 6
    resource = cadmin.ConfigResource(cadmin.ConfigResource.Type.TOPIC, topic)
    assert a.describe_configs([resource])[resource].result(10)["cleanup.policy"].value == "compact"
    a.delete_topics([topic])[topic].result(10)
    assert topic not in a.list_topics(timeout=10).topics


def confluent_group(protocol: dict[str, str]) -> None:
    topic, group, n = named("group"), named("g"), 5000
    a = cadmin.AdminClient({"bootstrap.servers": AT})
    a.create_topics([cadmin.NewTopic(topic, 3, 1)])[topic].result(10)
    errors: list[ck.KafkaError] = []
    p = ck.Producer({"bootstrap.servers": AT, "enable.idempotence": True, "compression.type": "zstd"})
    for i in range(n):
        p.produce(topic, key=str(i % 17), value=str(i), headers={"h": b"1"}, on_delivery=lambda e, _: errors.append(e) if e else None)
    assert p.flush(20) == 0 and not errors, errors
    c = ck.Consumer({"bootstrap.servers": AT, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False, **protocol})
    c.subscribe([topic])
    got: list[int] = []
    while len(got) < n:
        m = c.poll(20)
        assert m is not None and not m.error(), m
        got.append(int(m.value()))
    assert sorted(got) == list(range(n))
    c.commit(asynchronous=False)
    assert sum(x.offset for x in c.committed(c.assignment(), timeout=10)) == n
    c.close()
    assert group in [g.id for g in a.list_groups(timeout=10)]


def confluent_classic_group() -> None:
    confluent_group({})


def confluent_consumer_group() -> None:
    confluent_group({"group.protocol": "consumer"})


def kafka_python() -> None:
    a, topic, group, n = kafka.KafkaAdminClient(bootstrap_servers=AT), named("py"), named("g"), 2000
    a.create_topics([kadmin.NewTopic(topic, 3, 1)])
    assert len(a.describe_topics([topic])[0]["partitions"]) == 3
    p = kafka.KafkaProducer(bootstrap_servers=AT, acks="all", compression_type="gzip")
    for f in [p.send(topic, key=b"%d" % (i % 7), value=b"%d" % i, headers=[("h", b"1")]) for i in range(n)]:
        f.get(10)
    c = kafka.KafkaConsumer(topic, bootstrap_servers=AT, group_id=group, auto_offset_reset="earliest", consumer_timeout_ms=15000, enable_auto_commit=False)
    got: list[int] = []
    for m in c:
        got.append(int(m.value))
        if len(got) == n:
            break
    assert sorted(got) == list(range(n)), len(got)
    c.commit()
    assert sum(c.committed(tp) for tp in c.assignment()) == n
    c.close()
    assert len(a.list_group_offsets([group])[group] if hasattr(a, "list_group_offsets") else a.list_consumer_group_offsets(group)) == 3
    a.delete_topics([topic])


def kcat() -> None:
    topic = named("kcat")
    want: list[str] = []
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"]:
        lines = [f"{codec} {i}" for i in range(100)]
        subprocess.run(["kcat", "-P", "-b", AT, "-t", topic, "-p", "0", "-z", codec], input="\n".join(lines), text=True, check=True, timeout=30)
        want += lines
    got = subprocess.run(["kcat", "-C", "-b", AT, "-t", topic, "-p", "0", "-e", "-q"], stdout=subprocess.PIPE, text=True, check=True, timeout=30)
    assert got.stdout.splitlines() == want
    meta = subprocess.run(["kcat", "-L", "-b", AT, "-t", topic], stdout=subprocess.PIPE, text=True, check=True, timeout=30)
    assert topic in meta.stdout


for test in [confluent_topics, confluent_classic_group, confluent_consumer_group, kafka_python, kcat]:
    if sys.argv[1:] and test.__name__ not in sys.argv[1:]:
        continue
    try:
        test()
        print(f"--- PASS: {test.__name__}", flush=True)
    except Exception:
        traceback.print_exc(file=sys.stdout)
        print(f"--- FAIL: {test.__name__}", flush=True)
