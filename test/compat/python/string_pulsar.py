"""Prints the values of a topic, read with Pulsar's STRING schema.

Usage: string_pulsar.py URL TOPIC COUNT
"""

import os
import sys

import pulsar
from pulsar.schema import StringSchema


def main(url: str, topic: str, count: str) -> None:
    client = pulsar.Client(url, logger=pulsar.FileLogger(pulsar.LoggerLevel.Error, os.devnull))
    consumer = client.subscribe(topic, "test", schema=StringSchema(), initial_position=pulsar.InitialPosition.Earliest)
    for _ in range(int(count)):
        print(consumer.receive().value())
    client.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
