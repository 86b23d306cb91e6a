package group

import (
	"encoding/binary"
	"slices"
)

// ParseAssignment decodes the partitions of a Kafka ConsumerProtocolAssignment. It returns nil if data is malformed.
func ParseAssignment(data []byte) (out []Partition) {
	if len(data) < 6 {
		return nil
	}
	be := binary.BigEndian
	topics, data := int32(be.Uint32(data[2:])), data[6:]
	for range topics {
		if len(data) < 2 || len(data) < 6+int(be.Uint16(data)) {
			return nil
		}
		n := int(be.Uint16(data))
		name, count := string(data[2:2+n]), int64(int32(be.Uint32(data[2+n:])))
		data = data[6+n:]
		if count < 0 || int64(len(data)) < 4*count {
			return nil
		}
		for range count {
			out = append(out, Partition{Topic: name, ID: int(int32(be.Uint32(data)))})
			data = data[4:]
		}
	}
	slices.SortFunc(out, Partition.Compare)
	return out
}
