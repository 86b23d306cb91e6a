"""The program that faust_count.py runs with Faust: it counts the words of a topic in a table, and writes each new count to another topic."""

import os

import faust

brokers = ";".join(f"kafka://{address}" for address in os.environ["BROKERS"].split(","))
app = faust.App("faust", broker=brokers, datadir=os.environ["FOLDER"], store="memory://", topic_partitions=3, topic_replication_factor=3,
                broker_session_timeout=10, broker_heartbeat_interval=1)
raw = {"key_type": bytes, "value_type": bytes, "key_serializer": "raw", "value_serializer": "raw"}
words, counts = app.topic("words", **raw), app.topic("counts", **raw)
table = app.Table("table", default=int, partitions=3)


@app.agent(words)
async def count(stream: faust.Stream[bytes]) -> None:
    async for key, _ in stream.items():
        word = key.decode()
        table[word] += 1
        await counts.send(key=key, value=b"%d" % table[word])
