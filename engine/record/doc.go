// Package record (public API) encodes and decodes records and record batches in the three on-disk formats.
// A frame is the unit of storage: one record in formats 0 and 1, one batch in format 2. The package does no I/O.
//
// All integers are big-endian.
//
// Format 0 stores one record per frame, without a key. It comes from a small Kafka-like project named PyStream.
//
//	+----------------+------------+------------------+--------------------+---------+
//	| record_length  | offset     | timestamp_ns     | payload_length     | payload |
//	| uint32         | uint64     | int64            | uint32             |         |
//	+----------------+------------+------------------+--------------------+---------+
//
// record_length counts the bytes after itself, so it always equals 20 + payload_length.
// The redundancy detects torn and misframed records, but not a flipped payload bit.
//
// Format 1 stores one record per frame, with a key. It comes from a similar project named kafka-lite.
//
//	+----------+--------------+------------+-----+--------------+-------+
//	| offset   | timestamp_ns | key_length | key | value_length | value |
//	| uint64   | uint64       | uint32     |     | uint32       |       |
//	+----------+--------------+------------+-----+--------------+-------+
//
// There is neither a frame length nor a checksum, and no way to store the difference
// between a nil and an empty key, or a nil and an empty value: a stored length of zero
// reads back as a nil key and an empty value.
//
// Format 2 is Kafka's RecordBatch, magic 2 (KIP-98). One frame is a batch of records.
//
//	offset size field
//	     0    8 base offset
//	     8    4 batch length: the bytes after this field
//	    12    4 partition leader epoch
//	    16    1 magic, 2
//	    17    4 CRC-32C of every byte from the attributes to the end
//	    21    2 attributes: bits 0-2 compression, 3 timestamp type, 4 transactional, 5 control
//	    23    4 last offset delta
//	    27    8 base timestamp, ms
//	    35    8 max timestamp, ms
//	    43    8 producer id, or -1
//	    51    2 producer epoch, or -1
//	    53    4 base sequence, or -1
//	    57    4 records count
//	    61      records, compressed as one block when the attributes say so
//
// and a record inside a batch is made of zig-zag varints:
//
//	length, attributes (one byte, 0), timestamp delta, offset delta,
//	key length (-1: nil), key, value length (-1: nil), value,
//	header count, then for each header: key length, key, value length (-1: nil), value
//
// A control batch has one record, written by a broker: see Marker.
//
// The checksum does not cover the base offset and the leader epoch, so a log can patch them into a client's
// batch without recomputing it. A log validates these two fields against the neighboring batches instead.
//
// Invariants: decoding checks every length against the input before allocating, never panics, and returns
// slices of its input. Encoding does not allocate per record if the destination has enough capacity.
package record
