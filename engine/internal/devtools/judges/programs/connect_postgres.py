"""Kafka Connect with Debezium captures the changes of a PostgreSQL table, exactly once, with heartbeats.

JARS is a folder with Kafka Connect, PLUGINS one with Debezium.
"""

import json
import os
import subprocess
import urllib.error
import urllib.request

from brokers import Brokers, free_ports, run_test
from cluster import assert_exactly_once, wait_until
from postgres import Postgres

BEFORE, INSERTED, CHANGED = 500, 30_000, 3000

WORKER = """\
bootstrap.servers={address}
group.id=connect
listeners=http://127.0.0.1:{port}
plugin.path={plugins}
exactly.once.source.support=enabled
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
status.storage.topic=connect-status
offset.flush.interval.ms=1000
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=false
value.converter.schemas.enable=false
"""


def connector(port: int) -> dict[str, str]:
    """Return the Debezium connector configuration."""
    return {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "database.hostname": "127.0.0.1",
        "database.port": str(port),
        "database.user": "judge",
        "database.password": "",
        "database.dbname": "postgres",
        "plugin.name": "pgoutput",
        "topic.prefix": "pg",
        "heartbeat.interval.ms": "500",
        "exactly.once.support": "required",
        "topic.creation.default.partitions": "1",
        "topic.creation.default.replication.factor": "3",
    }


def ask(url: str, body: dict[str, str] | None = None) -> dict[str, object]:
    """Call the Connect REST API, sending body as a connector configuration. Return an empty dict on failure."""
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method="GET" if body is None else "PUT")
    try:
        with urllib.request.urlopen(request, timeout=30) as reply:
            found: dict[str, object] = json.load(reply)
            return found
    except (urllib.error.URLError, OSError):
        return {}


def runs(url: str) -> bool:
    """Report whether the connector and its task are both running."""
    status = ask(f"{url}/status")
    states = [status.get("connector"), *status.get("tasks", [])]  # type: ignore[misc]
    return len(states) == 2 and all(isinstance(s, dict) and s["state"] == "RUNNING" for s in states)


def change(database: Postgres) -> None:
    """Change the table in many transactions."""
    for begin in range(0, INSERTED, 100):
        rows = ",".join(f"({BEFORE + i}, 'new')" for i in range(begin, begin + 100))
        few = CHANGED * 100 // INSERTED
        database.do(f"insert into orders values {rows}; update orders set state = 'paid' where id >= {BEFORE + begin} and id < {BEFORE + begin + few};")


def run(brokers: Brokers) -> str:
    port, rest = free_ports(2)
    file, url = brokers.dir / "worker.properties", f"http://127.0.0.1:{rest}/connectors/orders"
    file.write_text(WORKER.format(address=brokers.address, port=rest, plugins=os.environ["PLUGINS"]))
    with Postgres(port) as database:
        database.do(f"create table orders (id int primary key, state text); insert into orders select i, 'old' from generate_series(0, {BEFORE - 1}) i;")
        with open(brokers.dir / "worker.log", "wb") as log:
            command = ["java", "-Xmx1g", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                       "-cp", f"{os.environ['JARS']}/*", "org.apache.kafka.connect.cli.ConnectDistributed", str(file)]
            worker = subprocess.Popen(command, stdout=log, stderr=log)
        try:
            wait_until("the connector to be created", lambda: bool(ask(f"{url}/config", connector(port))))
            wait_until("the connector's task to start", lambda: runs(url))
            with brokers.killed():
                change(database)
                events = [json.loads(value) for _, value in brokers.read("pg.public.orders", BEFORE + INSERTED + CHANGED)]
            wait_until("the connector's task to run after the broker kills", lambda: runs(url))
            beats = len(brokers.read("__debezium-heartbeat.pg", 1, longer=0))
        finally:
            worker.terminate()
            worker.wait(60)
    wanted = [("r", i, "old") for i in range(BEFORE)]
    for i in range(INSERTED):
        wanted.append(("c", BEFORE + i, "new"))
        if i % 100 < CHANGED * 100 // INSERTED:
            wanted.append(("u", BEFORE + i, "paid"))
    assert_exactly_once([(e["op"], e["after"]["id"], e["after"]["state"]) for e in events], wanted)
    assert beats > 0, "there are no heartbeats"
    return f"Kafka Connect 4.4.0, Debezium 3.8.0: {len(events)} changes of a table, each once, and heartbeats"


run_test("connect", run)
