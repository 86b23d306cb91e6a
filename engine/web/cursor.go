package web

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"logbook/engine/topic"
)

// cursor is where a search continues. The zero value starts one.
type cursor struct {
	offsets map[int]int64 // by partition
	topic   *topic.ID     // the topic that the offsets belong to
	// time is the time that the search started from. It also selects the records of later pages,
	// for which an age such as 90m must not move.
	time *time.Time
}

// String returns a list such as 0:17,1:5,id:TOPIC,time:MILLISECONDS.
func (c cursor) String() string {
	var parts []string
	for _, partition := range slices.Sorted(maps.Keys(c.offsets)) {
		parts = append(parts, fmt.Sprintf("%d:%d", partition, c.offsets[partition]))
	}
	if c.topic != nil {
		parts = append(parts, "id:"+c.topic.String())
	}
	if c.time != nil {
		parts = append(parts, fmt.Sprintf("time:%d", c.time.UnixMilli()))
	}
	return strings.Join(parts, ",")
}

// parseCursor is the inverse of cursor.String.
func parseCursor(s string) (cursor, error) {
	if s == "" {
		return cursor{}, nil
	}

	c := cursor{offsets: map[int]int64{}}
	for part := range strings.SplitSeq(s, ",") {
		if !c.set(part) {
			return cursor{}, huma.Error400BadRequest(
				fmt.Sprintf("invalid cursor %q; at must be the next field of an earlier response", s))
		}
	}
	return c, nil
}

// set applies one element of the list, and reports whether it is valid.
func (c *cursor) set(part string) bool {
	name, value, _ := strings.Cut(part, ":")
	if name == "id" {
		id, err := topic.ParseID(value)
		c.topic = &id
		return err == nil
	}

	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return false
	}
	if name == "time" {
		c.time = new(time.UnixMilli(n))
		return true
	}

	partition, err := strconv.Atoi(name)
	_, twice := c.offsets[partition]
	c.offsets[partition] = n
	return err == nil && n >= 0 && !twice
}
