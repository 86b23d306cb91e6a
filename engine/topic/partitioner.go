package topic

import (
	"crypto/sha256"
	"hash/crc32"
	"hash/fnv"
)

// Partitioner maps a key to a partition. It must be deterministic, so that all processes agree. Topics can only be
// created with the partitioners in this package.
type Partitioner interface {
	// Name identifies the partitioner in topic metadata.
	Name() string
	// Partition maps a key to a partition from 0 to n-1, where n is the partition count and must be positive. An empty
	// key gets no special treatment.
	Partition(key []byte, n int) int
}

// The built-in partitioners.
var (
	// Murmur2 is the default, and matches Kafka's Java client: murmur2 without its sign bit, modulo n.
	Murmur2 Partitioner = murmur2{}
	// SHA256 takes the key's SHA-256 digest as a big-endian number, modulo the partition count. It is for topics imported
	// from PyStream, a Kafka-like broker written in Python, which partitions keys this way.
	SHA256 Partitioner = sha{}
	// FNV1a takes the key's unsigned 32-bit FNV-1a hash, modulo the partition count. It is for topics imported from
	// kafka-lite, a small Kafka-like broker, which partitions keys this way on 64-bit platforms only.
	FNV1a Partitioner = fnv1a{}
	// CRC32 takes the key's IEEE CRC-32, modulo the partition count. It matches the default partitioner of librdkafka,
	// which kcat and confluent-kafka use.
	CRC32 Partitioner = crc{}
)

// PartitionerByName returns the built-in partitioner with the given name, or a *PartitionerError.
func PartitionerByName(name string) (Partitioner, error) {
	for _, r := range []Partitioner{Murmur2, SHA256, FNV1a, CRC32} {
		if r.Name() == name {
			return r, nil
		}
	}
	return nil, &PartitionerError{Name: name}
}

type crc struct{}

func (crc) Name() string { return "crc32" }

func (crc) Partition(key []byte, n int) int { return int(uint64(crc32.ChecksumIEEE(key)) % uint64(n)) }

type sha struct{}

func (sha) Name() string { return "sha256" }

func (sha) Partition(key []byte, n int) int {
	sum := sha256.Sum256(key)
	rest := uint64(0)
	for _, b := range sum { // compute the 256-bit hash modulo n, one byte at a time
		rest = (rest<<8 | uint64(b)) % uint64(n)
	}
	return int(rest)
}

type fnv1a struct{}

func (fnv1a) Name() string { return "fnv1a" }

func (fnv1a) Partition(key []byte, n int) int {
	h := fnv.New32a()
	h.Write(key)
	return int(uint64(h.Sum32()) % uint64(n))
}

type murmur2 struct{}

func (murmur2) Name() string { return "murmur2" }

func (murmur2) Partition(key []byte, n int) int {
	return int(uint64(hashMurmur2(key)&0x7fffffff) % uint64(n))
}

// hashMurmur2 is Austin Appleby's MurmurHash2 with the seed that Kafka uses.
func hashMurmur2(data []byte) uint32 {
	const (
		seed = 0x9747b28c
		m    = 0x5bd1e995
		r    = 24
	)
	h := uint32(seed) ^ uint32(len(data))
	for ; len(data) >= 4; data = data[4:] {
		k := uint32(data[0]) | uint32(data[1])<<8 | uint32(data[2])<<16 | uint32(data[3])<<24
		k *= m
		k ^= k >> r
		k *= m
		h *= m
		h ^= k
	}
	switch len(data) {
	case 3:
		h ^= uint32(data[2]) << 16
		fallthrough
	case 2:
		h ^= uint32(data[1]) << 8
		fallthrough
	case 1:
		h ^= uint32(data[0])
		h *= m
	}
	h ^= h >> 13
	h *= m
	return h ^ h>>15
}
