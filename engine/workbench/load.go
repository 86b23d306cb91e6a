package workbench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"logbook/engine/internal/clients/browse"
	"logbook/engine/internal/clients/fileimport"
	"logbook/engine/internal/figure"
	"logbook/engine/record"
	"logbook/engine/stream"
	"logbook/engine/topic"
)

// LoadOptions configure Load. With the zero value, records have no key and get the current time.
type LoadOptions struct {
	// Key and Time name the fields that hold each record's key and timestamp. "user.id" names a nested field.
	// Time may also name a date and a clock, as in "date,time".
	Key, Time string
	// TimeFormat is a time.Parse layout, or the unit of a Unix timestamp: "s", "ms", "us" or "ns". By default, the format
	// is detected if it is unambiguous.
	TimeFormat string
	// Location is the time zone for timestamps that do not specify one. The default is UTC.
	Location *time.Location
	// RepeatedHour says which instant a local time means when the clocks go back: "first", "second",
	// or "ordered" if the rows are sorted by time. By default such a time is an error.
	RepeatedHour string

	// Partitions is the partition count of a new topic; the default is 1. If set, an existing topic must match it.
	Partitions int
	// Append permits loading into a topic that already has records.
	Append bool

	// Format is "csv", "documents" (JSON values, or the elements of an array), "jsonl" (JSON values, with arrays kept
	// whole), "lines" (each line of text) or "file" (the file is one record). By default it is detected from the file's
	// name and content.
	Format string
	// Charset names the file's encoding as web browsers do, such as "windows-1252". By default text
	// is UTF-8, or UTF-16 with a byte-order mark.
	Charset string
	// Delimiter separates CSV fields. By default a comma, semicolon, tab or | is detected.
	Delimiter string
	// HeaderLine is the 1-based line number of the CSV header. By default the first line is used, after skipping any
	// title lines above the table.
	HeaderLine int
	// Columns names the columns of a CSV file that has no header. Together with HeaderLine, it replaces the header.
	Columns []string
	// Footer is "skip" to leave out the subtotals, total rows and closing notes of a CSV table, or
	// "keep" to store total rows as records. By default they are errors.
	Footer string
	// Numbers sets the decimal separator of CSV numbers: "point" (1.5) or "comma" (1,5). "text" stores every field as a
	// string. The default is like "point", but also reports what seems to be a decimal comma or
	// a point between thousands.
	Numbers string
	// Types sets CSV columns to "text" or "number", by name. By default a column is numeric if all its values are. In a
	// column that is set to "number", markers such as NA become null.
	Types map[string]string
	// NoQuotes makes quotes in a CSV file ordinary characters.
	NoQuotes bool

	// Progress, if set, replaces the built-in progress line. It is called as records are acknowledged.
	Progress func(stored, total int64)
}

// LoadResult reports what Load did.
type LoadResult struct {
	Topic   string
	Records int64    // number of records acknowledged; also set if Load fails partway
	Notes   []string // warnings about input that was skipped or may be misread
	// Earliest and Latest are the range of the timestamps in the file. They are zero unless LoadOptions.Time is set.
	Earliest, Latest time.Time
}

// String returns a summary, followed by a line for each note.
func (r LoadResult) String() string {
	summary := "loaded " + figure.Count(r.Records, "record") + " into " + r.Topic + fileimport.Span{Earliest: r.Earliest, Latest: r.Latest}.Clause()
	return strings.Join(append([]string{summary}, r.Notes...), "\nnote: ")
}

// Load stores a CSV, JSON, JSON Lines or log file, optionally gzipped, in a topic. Each CSV row becomes a JSON object.
// If the topic does not exist, Load creates it with unlimited retention, so that records with old timestamps are kept.
//
// Load checks the whole file first: a mistake in it gives an error with the line, and stores nothing. A failure while
// sending leaves part of the file in the topic. Memory use does not grow with the file.
func Load(ctx context.Context, log Log, topic, path string, opt LoadOptions) (LoadResult, error) {
	job := loadJob{log: log, opt: opt, result: LoadResult{Topic: topic}, progress: figure.NewProgress()}
	defer job.progress.Clear()
	if err := job.run(ctx, path); err != nil {
		return job.result, fmt.Errorf("workbench: load %s: %w", path, err)
	}
	return job.result, nil
}

type loadJob struct {
	log      Log
	opt      LoadOptions
	progress *figure.Progress
	file     *io.SectionReader // limited to the file's initial size, so that validation and loading see the same rows if the file grows
	limits   fileimport.Limits
	format   fileimport.Options
	total    int64
	result   LoadResult
}

func (j *loadJob) run(ctx context.Context, path string) error {
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(path, "~/") {
		path = filepath.Join(home, path[2:])
	}
	stat, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !stat.Mode().IsRegular() {
		return errors.New("the path is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	j.file = io.NewSectionReader(f, 0, stat.Size())
	o := j.opt
	j.format = fileimport.Options{
		File: path, Format: strings.ToLower(o.Format), Charset: o.Charset, Key: o.Key, Time: o.Time, TimeFormat: o.TimeFormat, Location: o.Location,
		Delimiter: o.Delimiter, HeaderLine: o.HeaderLine, Columns: o.Columns, Numbers: o.Numbers, Types: o.Types, NoQuotes: o.NoQuotes,
		Footer: o.Footer, RepeatedHour: o.RepeatedHour,
		Limits: &j.limits, Note: func(note string) { j.result.Notes = append(j.result.Notes, note) },
	}
	client := stream.New(j.log.Transport())
	defer client.Close()
	target, err := j.prepare(ctx, client)
	if err != nil {
		return fmt.Errorf("%w; nothing was stored", err)
	}
	if err := j.send(ctx, target); err != nil {
		return fmt.Errorf("%w; %d of %d records were acknowledged and remain in the topic, "+
			"and others may be stored too", err, j.result.Records, j.total)
	}
	return nil
}

// prepare checks the topic and the file, and only then creates the topic if it is missing.
func (j *loadJob) prepare(ctx context.Context, client *stream.Client) (*stream.TopicHandle, error) {
	target, settings, err := j.findTopic(ctx, client)
	if err != nil {
		return nil, err
	}
	if j.format, err = fileimport.Survey(ctx, j.open, j.format); err != nil {
		return nil, err
	}
	now := time.Now()
	var span fileimport.Span
	j.limits = fileimport.NewLimits(settings, func() time.Time { return now })
	j.limits.MaxKeyBytes = browse.MaxKeyBytes(client)
	err = j.readFile(ctx, func(r record.Record) error {
		span.Add(r.Timestamp)
		j.total++
		if j.total%progressRecords == 0 && j.opt.Progress == nil {
			j.progress.Update("checked " + figure.Count(j.total, "record"))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	j.result.Earliest, j.result.Latest = span.Earliest, span.Latest
	if target != nil {
		return target, nil
	}
	settings = topic.Settings{"retention.ms": "-1", "retention.bytes": "-1"}
	if span.Latest.After(now) {
		settings["message.timestamp.after.max.ms"] = strconv.FormatInt(math.MaxInt64, 10)
	}
	return client.Create(ctx, stream.Topic{Name: j.result.Topic, Partitions: cmp.Or(j.opt.Partitions, 1), Settings: settings})
}

// findTopic returns the topic and the settings in effect for it, or nil if it does not exist.
func (j *loadJob) findTopic(ctx context.Context, client *stream.Client) (*stream.TopicHandle, topic.Settings, error) {
	name := j.result.Topic
	// Check the topic list first. Looking up a missing topic by name is slow, because the client retries.
	if names, err := client.Topics(ctx); err != nil || !slices.Contains(names, name) {
		return nil, nil, err
	}
	target, err := client.Topic(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	if j.opt.Partitions != 0 && j.opt.Partitions != target.Partitions() {
		return nil, nil, fmt.Errorf("topic %q has %d partitions, but LoadOptions.Partitions is %d", name, target.Partitions(), j.opt.Partitions)
	}
	ranges, err := listRanges(ctx, j.log, name, nil)
	if err != nil {
		return nil, nil, err
	}
	for _, r := range ranges {
		if r.End > r.Start && !j.opt.Append {
			return nil, nil, fmt.Errorf("topic %q already has records; set LoadOptions.Append to add to them, or use a new topic", name)
		}
	}
	settings, err := browse.Settings(ctx, client, name)
	return target, settings, err
}

func (j *loadJob) open() io.Reader { return io.NewSectionReader(j.file.Outer()) }

// readFile calls visit for each record, from the start of the file.
func (j *loadJob) readFile(ctx context.Context, visit func(record.Record) error) error {
	j.result.Notes = nil
	rows, err := fileimport.NewReader(j.open(), j.format)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		row, err := rows.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := visit(row.Record); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (j *loadJob) send(ctx context.Context, target *stream.TopicHandle) error {
	b := newBatcher(target, j.limits.MaxBatchBytes, func(stored int64) {
		j.result.Records = stored
		if j.opt.Progress != nil {
			j.opt.Progress(stored, j.total)
		} else {
			j.progress.Update("loaded " + figure.Integer(stored) + " of " + figure.Count(j.total, "record"))
		}
	})
	if err := j.readFile(ctx, func(r record.Record) error { return b.add(ctx, r) }); err != nil {
		return err
	}
	if err := b.flush(ctx); err != nil {
		return err
	}
	if j.result.Records != j.total {
		return errors.New("the file changed while it was being read")
	}
	return nil
}
