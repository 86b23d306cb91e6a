"""A producer and a consumer that use Logbook's Python client, for the chaos tests:

    client.py produce BROKERS TOPIC   write lines of standard input to partition 0
    client.py consume BROKERS TOPIC   print values as a group member until killed

The producer sends a record again after an error, which may duplicate it.
"""

import sys

from logbook_client import GroupConsumer, LogbookError, Producer


def produce(brokers: str, topic: str) -> None:
    with Producer(brokers, patience=600) as producer:
        for line in sys.stdin:
            while True:
                try:
                    producer.send(topic, line.strip().encode(), partition=0)
                    break
                except LogbookError as e:  # the outcome is unknown, so retry
                    print("python:", e, file=sys.stderr)


def consume(brokers: str, topic: str) -> None:
    with GroupConsumer(brokers, "audit-python", [topic], patience=600) as member:
        while True:
            try:
                records = member.fetch(wait=1)
                for record in records:
                    print((record.value or b"").decode())
                sys.stdout.flush()
                if records:
                    member.commit()
            except LogbookError as e:
                print("python:", e, file=sys.stderr)


if __name__ == "__main__":
    {"produce": produce, "consume": consume}[sys.argv[1]](sys.argv[2], sys.argv[3])
