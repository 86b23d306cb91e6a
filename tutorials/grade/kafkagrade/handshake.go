// Package kafkagrade holds the graders that need a Kafka client. It is separate from package grade so that other lessons
// do not link franz-go.
package kafkagrade

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/lab"
	"logbook/internal/fairtime"
	"logbook/tutorials/internal/graded"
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
		defer graded.Locate()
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
	for _, id := range []int32{4711, 0, math.MaxInt32, -2} {
		if err := checkAPIVersions(respond, id); err != nil {
			return err
		}
		if err := checkMetadata(respond, id); err != nil {
			return err
		}
	}

	listener := lab.Must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	go lab.Answer(listener, respond)
	client := lab.Must(kgo.NewClient(kgo.SeedBrokers(listener.Addr().String()), kgo.RequestRetries(0)))
	defer client.Close()
	ctx, cancel := fairtime.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	// Ask the seed directly, so that the client never dials an address that a wrong answer advertises.
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return fmt.Errorf("franz-go cannot get metadata with the versions that you advertise: %w", err)
	}
	return checkAddress(metadata, listener.Addr().String())
}

func checkAPIVersions(respond Responder, correlationID int32) error {
	isMetadata := func(api kmsg.ApiVersionsResponseApiKey) bool {
		return api.ApiKey == kmsg.Metadata.Int16() && api.MinVersion <= api.MaxVersion
	}

	for _, version := range []int16{0, 1, 2, 3, 4, 5, 6, 256, math.MaxInt16} {
		var response kmsg.ApiVersionsResponse
		if err := decode(respond, version, correlationID, 9092, &response); err != nil {
			return err
		}

		want := kerr.UnsupportedVersion.Code
		if version == 0 {
			want = 0
		}
		if response.ErrorCode != want {
			return fmt.Errorf("ApiVersions returns error code %d for version %d: "+
				"the client cannot tell which layout it got", response.ErrorCode, version)
		}
		if version == 0 && !slices.ContainsFunc(response.ApiKeys, isMetadata) {
			return errors.New("the response to ApiVersions version 0 lists no version of Metadata, " +
				"so a client cannot ask for it")
		}
	}
	return nil
}

func checkMetadata(respond Responder, correlationID int32) error {
	for _, port := range []int32{9092, 65535} {
		response := &kmsg.MetadataResponse{Version: 1}
		if err := decode(respond, 1, correlationID, port, response); err != nil {
			return err
		}
		if err := checkAddress(response, fmt.Sprint("127.0.0.1:", port)); err != nil {
			return err
		}

		if rack := response.Brokers[0].Rack; rack != nil {
			return fmt.Errorf("the response to Metadata version 1 has the rack %q instead of null", *rack)
		}
		if n := len(response.Topics); n > 0 {
			return fmt.Errorf("the response to Metadata version 1 lists %d topics instead of none", n)
		}
	}
	return nil
}

func checkAddress(metadata *kmsg.MetadataResponse, listening string) error {
	var addresses []string
	for _, b := range metadata.Brokers {
		addresses = append(addresses, fmt.Sprint(b.Host, ":", b.Port))
	}
	if len(addresses) != 1 || addresses[0] != listening {
		return fmt.Errorf("the broker listens on %s, but its metadata lists %q", listening, addresses)
	}
	return nil
}

// decode calls respond with a request of the given version, and parses the result into response.
func decode(respond Responder, version int16, correlationID, port int32, response kmsg.Response) error {
	data := []byte(respond(response.Key(), version, correlationID, port))
	prefix := fmt.Sprintf("the response to %s version %d, [% x],", kmsg.NameForKey(response.Key()), version, data)
	if len(data) < 4 || int32(binary.BigEndian.Uint32(data)) != correlationID {
		return fmt.Errorf("%s does not start with the request's correlation id, %d", prefix, correlationID)
	}
	if response.ReadFrom(data[4:]) != nil || len(response.AppendTo(nil)) != len(data)-4 {
		return fmt.Errorf("%s does not match the layout: check the number and sizes of its fields", prefix)
	}

	// The decoder takes any negative length for an empty array or a null string.
	if !bytes.Equal(response.AppendTo(nil), data[4:]) {
		return fmt.Errorf("%s has an invalid length: an empty list has 0, and a null string -1", prefix)
	}
	return nil
}
