package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"logbook/engine/failure"
	"logbook/engine/internal/quantity"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

// consumeCmd holds the flags and state of logbook consume.
type consumeCmd struct {
	o         *globalFlags
	partition int
	from      string
	group     string
	reset     string
	last      int64
	until     string
	follow    bool
	count     int64
	format    string
	separator string
	topics    []string
	encoding  encoding

	begin  quantity.Position
	end    quantity.Position
	tokens []formatToken

	fetchRecords func(context.Context, stream.Fetch) (stream.Fetched, error)

	mu    sync.Mutex
	out   *bufio.Writer
	notes io.Writer
	seen  int64
}

func consumeCommand(o *globalFlags) *cobra.Command {
	c := consumeCmd{o: o, encoding: "text"}
	cmd := &cobra.Command{
		Use: "consume TOPIC...", Short: "Print records from topics", Args: checkArgs(requireTopic), SuggestFor: []string{"tail", "read", "cat"},
		Long: `Consume prints the committed records that the topics had when it started. With --follow it waits for
more, including in partitions that are added later. Offsets and --last apply to each partition. A
time in --from or --until selects records by timestamp, even if they are out of order.

With --group it joins a consumer group, resumes from the committed offsets, follows, and commits the
records it has printed.

--format takes kcat's tokens: %s value, %k key, %o offset, %p partition, %t topic, %T timestamp in
ms, %S value length, %K key length, %R value length as a 32-bit big-endian integer, %h headers, %% a
percent sign, and escapes such as \n, \t and \x1f. Keys and values are printed verbatim unless
--encoding is set. --format json is the same as --json.`,
		Example: `  logbook consume flights --from 2001-01-01T06:00:00Z --format '%p:%o %k %s\n'
  logbook consume flights --from 90m --follow
  logbook consume flights --group dashboards`,
		RunE: func(cmd *cobra.Command, a []string) error { return c.run(cmd, append(c.topics, a...)) },
	}
	f := cmd.Flags()
	addKcatTopicFlag(f, &c.topics)
	f.BoolP("exit", "e", false, "")
	f.BoolVarP(&o.json, "kcat-json", "J", false, "")
	_, _ = f.MarkHidden("exit"), f.MarkHidden("kcat-json") // -e and -J exist only for kcat compatibility
	f.IntVarP(&c.partition, "partition", "p", -1, "partition to read; -1 reads all")
	f.StringVarP(&c.from, "from", "o", "earliest", "start position: "+positionHelp)
	f.Int64VarP(&c.last, "last", "n", 0, "start with the last N records of each partition; 0 means all")
	f.StringVar(&c.until, "until", "", "stop before this position (same syntax as --from)")
	f.StringVarP(&c.group, "group", "g", "", "consumer group to join")
	f.StringVar(&c.reset, "reset", "", "with --group: resume from earliest or latest if the committed offset is out of range")
	f.BoolVarP(&c.follow, "follow", "f", false, "keep waiting for new records")
	f.Int64VarP(&c.count, "count", "c", 0, "stop after this many records; 0 means no limit")
	f.StringVar(&c.format, "format", `%s\n`, "output format for each record")
	f.StringVarP(&c.separator, "key-separator", "K", "", `print the key and this separator before each value, such as : or \t`)
	f.Var(&c.encoding, "encoding", "how to print keys and values: text, hex or base64")
	return cmd
}

// errCountReached stops the readers once --count records have been printed.
var errCountReached = errors.New("printed the number of records requested with --count")

// parseFlags validates the flags and parses the positions and the output format.
func (c *consumeCmd) parseFlags() error {
	var err error
	if c.begin, err = parsePosition(c.from); err != nil {
		return err
	}
	if c.last < 0 || c.count < 0 || c.partition < -1 {
		return usageError{errors.New("--last, --count and --partition cannot be negative")}
	}
	if c.last > 0 {
		c.begin = quantity.Position{Kind: "last", Offset: c.last}
	}
	if c.until != "" {
		if c.end, err = parsePosition(c.until); err != nil {
			return err
		}
	}
	if c.group != "" && c.begin.Kind != "earliest" && c.begin.Kind != "latest" {
		return usageError{errors.New(`with --group, --from must be earliest or latest; to change the group's committed offsets, use "logbook group reset"`)}
	}
	if c.reset != "" && c.reset != "earliest" && c.reset != "latest" {
		return usageError{fmt.Errorf("--reset is %q; it must be earliest or latest", c.reset)}
	}
	if c.separator != "" {
		c.format = `%k` + strings.ReplaceAll(c.separator, "%", "%%") + `%s\n`
	}
	if strings.EqualFold(c.format, "json") { // treat "--format json" as an alias of --json
		c.o.json = true
	}
	c.tokens, err = parseFormat(c.format)
	return err
}

// warnConstantFormat warns if --format has no % placeholder (such as "csv" or "{value}"), because every record would
// print the same text.
func (c *consumeCmd) warnConstantFormat(w io.Writer) {
	if !c.o.json && !strings.Contains(strings.ReplaceAll(c.format, "%%", ""), "%") {
		fmt.Fprintf(w, "note: --format %q prints no record data; use %%s for the value, %%k for the key, or --json\n", c.format)
	}
}

// addKcatTopicFlag adds kcat's -t flag as an alternative to the topic argument.
func addKcatTopicFlag(f *pflag.FlagSet, topics *[]string) {
	f.StringArrayVarP(topics, "topic", "t", nil, "")
	_ = f.MarkHidden("topic")
}

// requireTopic checks that a topic was given, as an argument or with -t.
func requireTopic(cmd *cobra.Command, a []string) error {
	if cmd.Flag("topic").Changed {
		return nil
	}
	return cobra.MinimumNArgs(1)(cmd, a)
}

func (c *consumeCmd) run(cmd *cobra.Command, names []string) error {
	if err := c.parseFlags(); err != nil {
		return err
	}
	names, err := c.parseTopics(names)
	if err != nil {
		return err
	}
	for _, name := range names {
		if strings.Contains(name, "%") {
			return usageError{fmt.Errorf("invalid topic %q; did you mean --format? (unlike in kcat, -f is short for --follow)", name)}
		}
	}
	c.warnConstantFormat(cmd.ErrOrStderr())
	c.out, c.notes = bufio.NewWriter(cmd.OutOrStdout()), cmd.ErrOrStderr()
	defer c.out.Flush()
	return c.o.withLog(cmd, func(cl logClient) (err error) {
		var topics []wire.Topic
		for _, name := range names {
			t, err := cl.Topic(cmd.Context(), name)
			if err != nil {
				return err
			}
			topics = append(topics, t)
		}
		if c.group != "" {
			err = c.consumeInGroup(cmd.Context(), cl, names)
		} else {
			err = c.readPartitions(cmd.Context(), cl.Stream().Transport(), topics)
		}
		if errors.Is(err, errCountReached) {
			return nil
		}
		if err == nil && c.seen == 0 {
			c.explainEmptyOutput(cmd.ErrOrStderr(), names)
		}
		return err
	})
}

// parseTopics splits comma-separated topic arguments and removes duplicates. A single topic may select a partition, as
// in flights/0.
func (c *consumeCmd) parseTopics(typed []string) (out []string, err error) {
	for _, name := range strings.FieldsFunc(strings.Join(typed, ","), func(r rune) bool { return r == ',' }) {
		if name = strings.TrimSpace(name); name != "" && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	if len(out) == 1 && strings.ContainsAny(out[0], "/:") && !strings.Contains(out[0], "%") {
		one := splitPartitionArg(out)
		id, err := parsePartition(one[len(one)-1])
		if err == nil && (c.group != "" || c.partition >= 0 && c.partition != id) {
			err = usageError{fmt.Errorf("%q names a partition, so it cannot be combined with --partition or --group", out[0])}
		}
		if err != nil {
			return nil, err
		}
		out, c.partition = one[:1], id
	}
	if at := slices.IndexFunc(out, func(name string) bool { return strings.ContainsAny(name, "/:") && !strings.Contains(name, "%") }); at >= 0 && len(out) > 1 {
		return nil, usageError{fmt.Errorf("%q names a partition, so it cannot be combined with other topics or partitions", out[at])}
	}
	if len(out) == 0 {
		return nil, usageError{errors.New("the topic name is empty" + emptyValueHint)}
	}
	return out, nil
}

// explainEmptyOutput prints a note on why no record was printed.
func (c *consumeCmd) explainEmptyOutput(w io.Writer, names []string) {
	what := strings.Join(names, ", ")
	switch {
	case c.until != "":
		fmt.Fprintf(w, "note: %s has no records between the start position and %s\n", what, c.until)
	case c.last > 0 || c.begin.Kind == "earliest":
		fmt.Fprintf(w, "note: %s has no records; use --follow to wait for new ones\n", what)
	default:
		fmt.Fprintf(w, "note: %s has no records at or after %s; use --follow to wait for new ones\n", what, c.from)
	}
}

func (c *consumeCmd) notef(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fmt.Fprintf(c.notes, "note: "+format+"\n", args...)
}

// consumeInGroup reads as a member of a consumer group, and commits records after printing them.
func (c *consumeCmd) consumeInGroup(ctx context.Context, cl logClient, topics []string) error {
	opt := stream.MemberOptions{Topics: topics}
	switch {
	case c.begin.Kind == "latest" || c.reset == "latest":
		opt.Reset = stream.ResetToLatest
	case c.reset == "earliest":
		opt.Reset = stream.ResetToEarliest
	}
	m, err := cl.Stream().JoinGroup(ctx, c.group, opt)
	if err != nil {
		return err
	}
	defer m.Close()
	for {
		records, err := m.Fetch(ctx, c.fetchLimit())
		if gone, ok := errors.AsType[*stream.OutOfRangeError](err); ok {
			return fmt.Errorf("group %s: offset %d of %s is out of range (%d to %d); add --reset earliest or latest, or run: logbook group reset %s %s",
				c.group, gone.Position, gone.Partition, gone.First, gone.After-1, c.group, gone.Partition.Topic)
		}
		if err != nil {
			return err
		}
		for _, r := range records {
			if err = c.print(r.Topic, r.Partition, toWire(r.Record)); err != nil {
				break
			}
		}
		if ferr := c.flush(); ferr != nil {
			return ferr
		}
		if err != nil && !errors.Is(err, errCountReached) {
			return err // skip the commit, so that unprinted records are delivered again
		}
		cerr := m.Commit(ctx)
		if e, ok := errors.AsType[*failure.Error](cerr); ok && (e.Code == failure.Rejoin || e.Code == failure.UnknownMember) {
			cerr = nil // ignore a commit rejected by a rebalance; the partition's new owner rereads these records
		}
		if err = errors.Join(err, cerr); err != nil {
			return err
		}
	}
}

// fetchLimit returns how many records to fetch. It never exceeds the remaining --count, because every fetched record is
// committed.
func (c *consumeCmd) fetchLimit() int {
	if c.count > 0 {
		return max(1, min(1000, int(c.count-c.seen)))
	}
	return 1000
}

func toWire(r record.Record) wire.Record {
	out := wire.Record{Offset: r.Offset, Timestamp: new(r.Timestamp.UnixMilli()), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, wire.Header{Key: h.Key, Value: h.Value})
	}
	return out
}

func (c *consumeCmd) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.out.Flush()
}

func (c *consumeCmd) print(topic string, partition int, r wire.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.count > 0 && c.seen >= c.count {
		return errCountReached
	}
	c.seen++
	var err error
	if c.o.json {
		e := json.NewEncoder(c.out)
		e.SetEscapeHTML(false)
		err = e.Encode(asJSON(topic, partition, r))
	} else {
		line := c.out.AvailableBuffer()
		for _, w := range c.tokens {
			line = w(line, c.encoding, topic, partition, &r)
		}
		_, err = c.out.Write(line)
	}
	if err == nil && c.seen == c.count {
		err = errCountReached
	}
	return err
}

// asJSON returns the lossless JSON form of a record.
func asJSON(topic string, partition int, r wire.Record) any {
	out := recordJSON{Topic: topic, Partition: &partition, Offset: &r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, headerJSON{Name: []byte(h.Key), Value: h.Value})
	}
	return out
}

// timeOf converts Unix milliseconds to a time.
func timeOf(ms int64) time.Time { return time.UnixMilli(ms) }
