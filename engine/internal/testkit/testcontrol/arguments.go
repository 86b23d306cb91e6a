package testcontrol

import (
	"strconv"
	"strings"
	"time"

	"logbook/engine/internal/quantity"
	"logbook/engine/kafkatest"
)

func (s *Server) number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		s.t.Fatalf("%q is not a non-negative integer", text)
	}
	return n
}

func (s *Server) broker(text string) int {
	id, err := strconv.Atoi(text)
	if err != nil || id < 1 || id > s.brokers {
		s.t.Fatalf("no broker %q; the ids are 1 to %d", text, s.brokers)
	}
	return id
}

func (s *Server) duration(text string) time.Duration {
	d, err := quantity.Duration(text)
	if err != nil || d < 0 {
		s.t.Fatalf("%q is not a duration such as 200ms", text)
	}
	return d
}

func (s *Server) pairs(words []string) map[string]string {
	pairs := map[string]string{}
	for _, word := range words {
		name, value, ok := strings.Cut(word, "=")
		if !ok {
			s.t.Fatalf("%q is not NAME=VALUE", word)
		}
		pairs[name] = value
	}
	return pairs
}

func (s *Server) requests(kind string, options []string) kafkatest.Requests {
	r := kafkatest.Requests{Type: kind}
	pairs := s.pairs(options)
	for _, option := range options {
		name, value, _ := strings.Cut(option, "=")
		switch {
		case (name == "topic" || name == "group") && value != pairs[name]:
			s.t.Fatalf("%s= is given twice; inject one fault for each %[1]s", name)
		case value != pairs[name]: // the last value counts
		case name == "topic" && value != "":
			r.Topic = value
		case name == "group" && value != "":
			r.Group = value
		case name == "skip":
			r.Skip = s.number(value)
		case name == "client":
			r.ClientID = value
		case name == "count" && value == "all":
			r.Count = -1
		case name == "count" && s.number(value) > 0:
			r.Count = s.number(value)
		default:
			s.t.Fatalf("invalid option %s=%s; use count=N with N of at least 1, count=all, skip=N, client=ID, topic=NAME or group=NAME", name, value)
		}
	}
	return r
}
