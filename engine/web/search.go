package web

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/internal/clients/query"
	"logbook/engine/internal/quantity"
	"logbook/engine/stream"
)

// Search has the query parameters that select records, for a page and for a download. It is
// exported because huma ignores the fields of an unexported embedded type.
type Search struct {
	Topic     string `query:"topic" required:"true" maxLength:"249"`
	Partition int    `query:"partition" default:"-1" minimum:"-1" doc:"-1: all of them"`
	Order     string `query:"order" default:"newest" enum:"newest,oldest" doc:"newest reads backward, by default from the end; oldest reads forward"`
	From      string `query:"from" maxLength:"64" doc:"start position: earliest, latest, an offset, -N from the end, an RFC 3339 time or an age (90m, 7d)"`
	At        string `query:"at" maxLength:"8000" doc:"cursor: the next field of the previous response; it replaces from"`
	Key       string `query:"key" maxLength:"4096" doc:"only records with this key"`
	Text      string `query:"text" maxLength:"4096" doc:"only records that have this text in the key, the value or a header, ignoring case"`
	Field     string `query:"field" maxLength:"4096" doc:"only records in which a JSON field has a value, as PATH=VALUE: payment.status=failed"`
}

func (s Search) isBackward() bool { return s.Order != "oldest" }

// filter returns the search's conditions on the content of a record.
func (s Search) filter() (query.Query, error) {
	filter := query.Query{Key: s.Key, Text: s.Text}
	if s.Field != "" {
		c, err := query.ParseCondition(s.Field)
		if err != nil {
			return filter, huma.Error400BadRequest(err.Error())
		}
		filter.Fields = []query.Condition{c}
	}
	return filter, nil
}

// query returns the query of logbook consume that selects the same records. The start position is
// its --from, or its --until if the search reads backward.
func (s Search) query(at cursor) (query.Query, error) {
	q, err := s.filter()
	if err != nil {
		return q, err
	}

	var from quantity.Position
	switch {
	case at.time != nil:
		from = quantity.Position{Kind: "time", At: *at.time}
	case at.offsets == nil && strings.TrimSpace(s.From) != "":
		from, err = parsePosition(strings.TrimSpace(s.From))
	}

	switch {
	case !s.isBackward():
		q.From = from
	case from.Kind == "offset": // Until is exclusive, but the requested record is included
		q.Until = quantity.Position{Kind: "offset", Offset: min(from.Offset, math.MaxInt64-1) + 1}
	case from.Kind != "latest":
		q.Until = from
	}
	return q, err
}

// maxScanPartitions is the maximum number of partitions in one scan.
const maxScanPartitions = 200

// partitions returns those that the search selects, given how many its topic has.
func (s Search) partitions(count int) (selected []stream.Partition, err error) {
	switch {
	case s.Partition >= count:
		return nil, huma.Error404NotFound(fmt.Sprintf(
			"topic %q has partitions 0 to %d, and no partition %d", s.Topic, count-1, s.Partition))
	case s.Partition >= 0:
		return []stream.Partition{{Topic: s.Topic, ID: s.Partition}}, nil
	case count > maxScanPartitions:
		return nil, huma.Error400BadRequest(fmt.Sprintf(
			"topic %q has %d partitions, but a request can read at most %d; select one partition",
			s.Topic, count, maxScanPartitions))
	}

	for id := range count {
		selected = append(selected, stream.Partition{Topic: s.Topic, ID: id})
	}
	return selected, nil
}

// lostPlus matches a time zone offset whose unescaped + was decoded as a space.
var lostPlus = regexp.MustCompile(`(:\d\d(?:\.\d+)?) (\d\d:?\d\d)$`)

// parsePosition parses a log position in a query parameter.
func parsePosition(s string) (quantity.Position, error) {
	p, err := quantity.ParsePosition(lostPlus.ReplaceAllString(s, "$1+$2"), time.Now())
	if err != nil {
		return p, huma.Error400BadRequest(err.Error())
	}
	return p, nil
}
