"""Partitioners. They must give exactly the same results as the broker's."""

import hashlib
import zlib


def murmur2(key: bytes) -> int:
    """Kafka's murmur2, with its sign bit cleared."""
    m, mask = 0x5BD1E995, 0xFFFFFFFF
    h = 0x9747B28C ^ len(key)
    whole = len(key) // 4 * 4
    for i in range(0, whole, 4):
        k = int.from_bytes(key[i : i + 4], "little") * m & mask
        k = (k ^ k >> 24) * m & mask
        h = h * m & mask ^ k
    rest = key[whole:]
    if rest:
        h = (h ^ int.from_bytes(rest, "little")) * m & mask
    h = (h ^ h >> 13) * m & mask
    return (h ^ h >> 15) & 0x7FFFFFFF


def fnv1a(key: bytes) -> int:
    """Unsigned 32-bit FNV-1a."""
    h = 0x811C9DC5
    for b in key:
        h = (h ^ b) * 0x01000193 & 0xFFFFFFFF
    return h


def sha256(key: bytes) -> int:
    """SHA-256 as a number, big-endian."""
    return int.from_bytes(hashlib.sha256(key).digest(), "big")


def crc32(key: bytes) -> int:
    """The IEEE CRC-32, as librdkafka uses it."""
    return zlib.crc32(key)


PARTITIONERS = {"crc32": crc32, "murmur2": murmur2, "fnv1a": fnv1a, "sha256": sha256}


def partition_for(rule: str, key: bytes, partitions: int) -> int:
    """Return the partition for a key, using the named partitioner."""
    return PARTITIONERS[rule](key) % partitions
