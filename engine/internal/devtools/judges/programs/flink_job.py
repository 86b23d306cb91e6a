"""The program that flink_copy.py runs with Flink: it copies a topic exactly once.

Its arguments are the folder of the connector's jar, the brokers, a folder for checkpoints, and the checkpoint to resume from, if there is one.
"""

import pathlib
import sys

from pyflink.common import Configuration
from pyflink.table import EnvironmentSettings, TableEnvironment

jars, address, folder, *last = sys.argv[1:]
settings = Configuration()
for name, value in {
    "pipeline.jars": ";".join(jar.as_uri() for jar in pathlib.Path(jars).glob("*.jar")),
    "parallelism.default": "2",
    "execution.checkpointing.interval": "1s",
    "execution.checkpointing.dir": f"file://{folder}",
    "execution.checkpointing.externalized-checkpoint-retention": "RETAIN_ON_CANCELLATION",
    "restart-strategy.type": "fixed-delay",
    "restart-strategy.fixed-delay.attempts": "1000",
    "restart-strategy.fixed-delay.delay": "1s",
    **({"execution.state-recovery.path": f"file://{last[0]}"} if last else {}),
}.items():
    settings.set_string(name, value)
tables = TableEnvironment.create(EnvironmentSettings.new_instance().in_streaming_mode().with_configuration(settings).build())
kafka = f"""
    'connector' = 'kafka', 'properties.bootstrap.servers' = '{address}',
    'key.format' = 'raw', 'key.fields' = 'id', 'value.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY'"""
tables.execute_sql(f"""
    CREATE TABLE source (id STRING, content STRING) WITH ({kafka},
    'topic' = 'in', 'properties.group.id' = 'flink', 'scan.startup.mode' = 'earliest-offset',
    'properties.isolation.level' = 'read_committed')""")
tables.execute_sql(f"""
    CREATE TABLE copy (id STRING, content STRING) WITH ({kafka},
    'topic' = 'out', 'sink.delivery-guarantee' = 'exactly-once', 'sink.transactional-id-prefix' = 'copy',
    'properties.transaction.timeout.ms' = '900000')""")
tables.execute_sql("INSERT INTO copy SELECT id, content FROM source").wait()
