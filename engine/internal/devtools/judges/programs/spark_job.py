"""The program that spark_count.py runs with Spark: it counts the words of a topic, and writes each new count to another.

Its arguments are the folder of the connector's jars, the brokers, and a folder for checkpoints.
"""

import pathlib
import sys

from pyspark.sql import SparkSession

jars, address, folder = sys.argv[1:]
settings = {
    "spark.driver.memory": "768m",
    "spark.jars": ",".join(str(jar) for jar in pathlib.Path(jars).glob("*.jar")),
    "spark.sql.shuffle.partitions": "2",
    "spark.ui.enabled": "false",
}
spark = SparkSession.builder.master("local[2]").config(map=settings).getOrCreate()
kafka = {"kafka.bootstrap.servers": address}
words = spark.readStream.format("kafka").options(**kafka, subscribe="words", startingOffsets="earliest", maxOffsetsPerTrigger="5000").load()
counts = words.groupBy("key").count().selectExpr("key", "cast(count as string) as value")
counts.writeStream.format("kafka").options(**kafka, topic="counts", checkpointLocation=folder).outputMode("update").start().awaitTermination()
