// Package kafkagrade holds the graders that need a Kafka client. It is separate from package grade so that other lessons
// do not link franz-go.
package kafkagrade

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/lab"
)

// Responder returns the response to a request, without the length prefix.
type Responder = func(key, version int16, correlationID, port int32) lab.Message

// Handshake checks a broker's ApiVersions and Metadata responses, first by decoding them and then with a real client.
func Handshake(respond Responder) error {
	type failure struct {
		key, version int16
		value        any
	}
	var first atomic.Pointer[failure] // the client's requests arrive on other goroutines

	err := checkHandshake(func(key, version int16, id, port int32) lab.Message {
		defer func() {
			if v := recover(); v != nil {
				first.CompareAndSwap(nil, &failure{key, version, v})
			}
		}()
		return respond(key, version, id, port)
	})

	f := first.Load()
	if f == nil {
		return err
	}
	if todo, ok := f.value.(lab.YourTurn); ok {
		panic(todo)
	}
	request := kmsg.NameForKey(f.key)
	return fmt.Errorf("responding to %s version %d panics: %v", request, f.version, f.value)
}

func checkHandshake(respond Responder) error {
	var supported, unsupported kmsg.ApiVersionsResponse
	if err := errors.Join(decode(respond, 0, &supported), decode(respond, 3, &unsupported), decode(respond, 1, &kmsg.MetadataResponse{Version: 1})); err != nil {
		return err
	}
	if supported.ErrorCode != 0 || unsupported.ErrorCode != kerr.UnsupportedVersion.Code {
		return fmt.Errorf("ApiVersions returns error code %d for version 0 and %d for version 3: the client cannot tell which layout it got",
			supported.ErrorCode, unsupported.ErrorCode)
	}

	listener := lab.Must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	go lab.Answer(listener, respond)
	client := lab.Must(kgo.NewClient(kgo.SeedBrokers(listener.Addr().String()), kgo.RequestRetries(0)))
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	// Ask the seed directly, so that the client never dials an address that a wrong answer advertises.
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return fmt.Errorf("franz-go cannot get metadata with the versions that you advertise: %w", err)
	}
	var addresses []string
	for _, b := range metadata.Brokers {
		addresses = append(addresses, fmt.Sprint(b.Host, ":", b.Port))
	}
	if len(addresses) != 1 || addresses[0] != listener.Addr().String() {
		return fmt.Errorf("the broker listens on %s, but its metadata lists %q", listener.Addr(), addresses)
	}
	return nil
}

// decode calls respond with a request of the given version, and parses the result into response.
func decode(respond Responder, version int16, response kmsg.Response) error {
	const correlationID = 4711
	data := []byte(respond(response.Key(), version, correlationID, 9092))
	prefix := fmt.Sprintf("the response to %s version %d, [% x],", kmsg.NameForKey(response.Key()), version, data)
	if len(data) < 4 || binary.BigEndian.Uint32(data) != correlationID {
		return fmt.Errorf("%s does not start with the request's correlation id, %d", prefix, correlationID)
	}
	if response.ReadFrom(data[4:]) != nil || len(response.AppendTo(nil)) != len(data)-4 {
		return fmt.Errorf("%s does not match the layout: check the number and sizes of its fields", prefix)
	}
	return nil
}
