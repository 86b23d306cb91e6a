// Clients runs a producer or a consumer of the outage suite with one of the Go clients.
//
//	clients franz-go|sarama|kafka-go produce|consume BROKERS
//
// ../workload.py describes the input and the output.
package main

import (
	"bufio"
	"fmt"
	"iter"
	"log"
	"os"
	"strings"
	"time"
)

const (
	sessionTimeout    = 6 * time.Second
	heartbeatInterval = time.Second
	stay              = time.Second            // in the group, from a member's first record
	away              = 300 * time.Millisecond // between one member and the next
)

// client is the two programs of one library. name is the topic, the group and the client ID.
type client struct {
	produce func(name string, brokers []string) error
	consume func(name string, brokers []string) error // joins the group, reads and leaves
}

var clients = map[string]client{
	"franz-go": {produceFranz, consumeFranz},
	"sarama":   {produceSarama, consumeSarama},
	"kafka-go": {produceKafkaGo, consumeKafkaGo},
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 4 || clients[os.Args[1]].produce == nil {
		log.Fatal("usage: clients franz-go|sarama|kafka-go produce|consume BROKERS")
	}
	name := os.Args[1]
	brokers := strings.Split(os.Args[3], ",")

	if os.Args[2] == "produce" {
		exitOn(clients[name].produce(name, brokers))
		return
	}
	for {
		exitOn(clients[name].consume(name, brokers))
		fmt.Println("left")
		time.Sleep(away)
	}
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// input yields the partition and the value of each record to produce.
func input() iter.Seq2[int32, []byte] {
	return func(yield func(int32, []byte) bool) {
		lines := bufio.NewScanner(os.Stdin)
		for lines.Scan() {
			var partition int32
			_, err := fmt.Sscanf(lines.Text(), "%d:", &partition)
			exitOn(err)

			if !yield(partition, []byte(lines.Text())) {
				return
			}
		}
		exitOn(lines.Err())
	}
}

// report prints the value of a record that was acknowledged or read.
func report(value []byte) { fmt.Printf("%s\n", value) }

// member decides when a consumer leaves its group.
type member struct{ first time.Time }

func (m *member) read(value []byte) {
	report(value)
	if m.first.IsZero() {
		m.first = time.Now()
	}
}

func (m *member) done() bool { return !m.first.IsZero() && time.Since(m.first) > stay }
