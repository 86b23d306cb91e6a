package kafka

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"math"
	"net"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/internal/broker/admission"
	"logbook/engine/service"
	"logbook/engine/vfs"
)

func totalSize(pieces [][]byte) (n int) {
	for _, p := range pieces {
		n += len(p)
	}
	return n
}

// recordFields returns pointers to the record batch fields of a response.
func recordFields(resp kmsg.Response) (out []*[]byte) {
	switch r := resp.(type) {
	case *kmsg.FetchResponse:
		for i := range r.Topics {
			for k := range r.Topics[i].Partitions {
				out = append(out, &r.Topics[i].Partitions[k].RecordBatches)
			}
		}
	case *kmsg.ShareFetchResponse:
		for i := range r.Topics {
			for k := range r.Topics[i].Partitions {
				out = append(out, &r.Topics[i].Partitions[k].Records)
			}
		}
	}
	return out
}

func recordBytes(resp kmsg.Response) (n int) {
	for _, field := range recordFields(resp) {
		n += len(*field)
	}
	return n
}

// recordsPlaceholder stands in for the record batches while a response is encoded, so that the encoder does not copy
// them. The encoded bytes are then searched for the placeholder, and the batches are sent in its place.
//
// A false match is unlikely, because the text is not a valid topic name or a realistic offset. A client that forces
// one corrupts only its own response.
var recordsPlaceholder = []byte("the log's records")

// encodeResponse encodes a response as a list of buffers. It also returns the total size of the record batches in the
// response. It fails if a string is longer than the protocol allows, as when the response echoes one from the request.
func encodeResponse(h header, resp kmsg.Response) (frame [][]byte, recordBytes int, err error) {
	resp.SetVersion(h.version)
	records := extractRecords(resp)
	b := make([]byte, 8, 512)
	binary.BigEndian.PutUint32(b[4:], uint32(h.correlation))
	if resp.IsFlexible() && h.key != int16(kmsg.ApiVersions) { // ApiVersions keeps header v0 so that any client can parse it
		b = append(b, 0)
	}
	if b = resp.AppendTo(b); b == nil {
		return nil, 0, protocolErrorf("kafka: cannot encode the %s response: it has a string of more than %d bytes", kmsg.NameForKey(h.key), math.MaxInt16)
	}
	frame = spliceRecords(b, records, resp.IsFlexible())
	binary.BigEndian.PutUint32(frame[0], uint32(totalSize(frame)-4))
	return frame, totalSize(records), nil
}

// extractRecords replaces the record batches in resp with recordsPlaceholder and returns them.
func extractRecords(resp kmsg.Response) (records [][]byte) {
	for _, field := range recordFields(resp) {
		if len(*field) > 0 {
			records = append(records, *field)
			*field = recordsPlaceholder
		}
	}
	return records
}

// spliceRecords splits an encoded response at each placeholder and inserts the batches with their length prefixes.
func spliceRecords(b []byte, records [][]byte, flexible bool) (frame [][]byte) {
	for _, r := range records {
		at := bytes.Index(b, recordsPlaceholder)
		var head []byte
		if flexible {
			head = binary.AppendUvarint(b[:at-1:at-1], uint64(len(r)+1))
		} else {
			head = binary.BigEndian.AppendUint32(b[:at-4:at-4], uint32(len(r)))
		}
		frame = append(frame, head, r)
		b = b[at+len(recordsPlaceholder):]
	}
	return append(frame, b)
}

// minSendfileBytes is the size below which copying is cheaper than the extra system calls of sendfile.
const minSendfileBytes = 64 << 10

// writeChunkSize is the number of bytes written under one write deadline.
const writeChunkSize = 256 << 10

// sendfileChunkSize is the maximum size of one sendfile call.
const sendfileChunkSize = 1 << 20

// rawTCPConn returns the raw socket for sendfile, or nil if nc is not plain TCP.
func rawTCPConn(nc net.Conn) syscall.RawConn {
	tcp, ok := nc.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, _ := tcp.SyscallConn() // nil after an error
	return raw
}

// writeBuffer writes one buffer of a response. Large record batches have already been read to verify them, but sending
// them from the file with sendfile saves a second copy.
func (c *conn) writeBuffer(w *bufio.Writer, b []byte, borrowed []service.Fetched) error {
	if c.raw != nil && len(b) >= minSendfileBytes {
		for i := range borrowed {
			if f := borrowed[i].Frames; len(f) == 0 || &f[0] != &b[0] {
				continue
			}
			if err := w.Flush(); err != nil {
				return err
			}
			section := borrowed[i].Section()
			if section == nil {
				break
			}
			n, err := c.sendFile(section)
			section.Close()
			if err != nil {
				return err
			}
			b = b[n:]
			break
		}
	}
	_, err := w.Write(b)
	return err
}

// sendFile sends a file section with sendfile and returns the number of bytes sent.
func (c *conn) sendFile(s *vfs.Section) (sent int, err error) {
	for {
		_ = c.net.SetWriteDeadline(time.Now().Add(c.f.cfg.TransferTimeout))
		n, err := s.Send(c.raw, sendfileChunkSize)
		if n == 0 || err != nil {
			return sent, err
		}
		sent += n
		c.slot.Moved(admission.Out, n)
	}
}
