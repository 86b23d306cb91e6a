package plug

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"logbook/engine/lab"
	"logbook/engine/record"
	"logbook/tutorials/grade"
	"logbook/tutorials/internal/graded"
	"logbook/tutorials/rawkafka"
)

// packetBytes is the payload of a full TCP packet on Ethernet. Loopback packets are larger, and hide short reads.
const packetBytes = 1460

// packets returns at most one packet per Read.
type packets struct{ io.Reader }

func (p packets) Read(b []byte) (int, error) { return p.Reader.Read(b[:min(len(b), packetBytes)]) }

// FrameReader uses lesson 08's function to read Fetch responses from the lone broker at address: ten on one connection,
// one that is cut off, and one that is over the limit.
func FrameReader(readFrame func(r io.Reader, limit int) ([]byte, error), address string) Verdict {
	return Judge(readFrame, graded.Experiment(readFrame, grade.FrameReader, func(name string) Verdict {
		const topic, responses, perResponse = "frames", 10, 100
		read := func(what string, r io.Reader, limit int) (body []byte, err error) {
			body = Call(fmt.Sprintf("%s, reading %s", name, what), func() (body []byte) {
				body, err = readFrame(packets{r}, limit)
				return body
			})
			return body, err
		}
		rawkafka.CreateTopic(address, topic)
		conn := rawkafka.Dial(address)
		defer conn.Close()
		flights := lab.Departures(0, responses*perResponse)
		for i := range responses {
			rawkafka.Append(address, topic, flights[i*perResponse:][:perResponse])
			lab.Must(conn.Write(rawkafka.FetchRequest(topic, int64(i*perResponse)).Frame()))
		}

		var consumed bytes.Buffer
		fetched := 0
		for i := 1; i <= responses; i++ {
			consumed.Reset()
			body, err := read(fmt.Sprint("response ", i), io.TeeReader(conn, &consumed), 1<<20)
			frame := consumed.Bytes()
			switch {
			case err != nil:
				return Damage("the consumer fails after %d flights: response %d is valid, but the result is the error %q", fetched, i, err)
			case len(frame) < 4 || len(frame)-4 != int(binary.BigEndian.Uint32(frame)):
				return Damage("the consumer loses its place after %d flights: the read of response %d does not end where the frame does", fetched, i)
			case !bytes.Equal(body, frame[4:]):
				return Damage("the consumer gets garbage after %d flights: the result is not the body of response %d", fetched, i)
			}
			batch, _ := rawkafka.Response(body).FetchedBatches()
			fetched += lab.Must(record.V2.Parse(batch)).Count
		}
		Notef("%d flights arrive in %d responses, and every checksum matches", fetched, responses)

		last := consumed.Bytes()
		for _, cut := range []int{len(last) / 2, 4} {
			if _, err := read("a response that is cut off", bytes.NewReader(last[:cut]), 1<<20); err == nil || errors.Is(err, io.EOF) {
				return Damage("the connection breaks %d bytes into a response, and the consumer is not told that the response is incomplete", cut)
			}
		}
		if _, err := read("a response over the limit", bytes.NewReader(last), 1000); err == nil {
			return Damage("a response of %d bytes is accepted despite a limit of 1000, so a peer can exhaust the consumer's memory", len(last)-4)
		}
		return OK("a broken connection and an oversized response are reported too")
	}))
}
