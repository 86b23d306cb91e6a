"""Apache Kafka in place of Logbook, to tell a client's faults from a broker's."""

import subprocess

from brokers import Brokers, free_ports
from workload import JAVA

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qk"


class ApacheBrokers(Brokers):
    """Three Apache Kafka nodes, from the jars in CLASSPATH."""

    startup = 120

    def command(self, n: int) -> list[str]:
        config = self.dir / f"server-{n}.properties"
        if not config.exists():
            config.write_text("".join(f"{k}={v}\n" for k, v in self._properties(n).items()))
            tool = [*JAVA, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", str(config)]
            subprocess.run(tool, check=True, stdout=subprocess.DEVNULL)
        return [*JAVA, "kafka.Kafka", str(config)]

    def _properties(self, n: int) -> dict[str, object]:
        own, kafka = self._ports[n]
        replicas = f"REPLICAS://127.0.0.1:{free_ports(1)[0]}"
        return {
            "process.roles": "broker,controller",
            "node.id": n,
            "log.dirs": self.dir / f"data-{n}",
            "controller.quorum.voters": self._peers.replace("=", "@"),
            "listeners": f"CLIENTS://127.0.0.1:{kafka},RAFT://127.0.0.1:{own},{replicas}",
            "advertised.listeners": f"CLIENTS://127.0.0.1:{self._advertised[n]},{replicas}",
            "listener.security.protocol.map": "CLIENTS:PLAINTEXT,RAFT:PLAINTEXT,REPLICAS:PLAINTEXT",
            "controller.listener.names": "RAFT",
            "inter.broker.listener.name": "REPLICAS",
            "min.insync.replicas": self._min_in_sync,
            "offsets.topic.num.partitions": 8,
            "group.initial.rebalance.delay.ms": 200,
        }
