//go:build exhaustive

package oncall

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A booking is one attempt of a test's dispatch service at one record.
type booking struct {
	ctx      context.Context
	client   *kgo.Client
	record   *kgo.Record
	attempt  int
	status   int // 0 without a response
	parseErr error
}

func (b booking) permanent() bool {
	return b.parseErr != nil || b.status == http.StatusUnprocessableEntity
}

func (b booking) write(topic string, value []byte) error {
	return b.client.ProduceSync(b.ctx, &kgo.Record{Topic: topic, Key: b.record.Key, Value: value}).FirstErr()
}

func (b booking) setAside() error { return b.write(deadLetters, b.record.Value) }

var (
	errRetry = errors.New("try again")
	errExit  = errors.New("giving up")
)

// dispatchWith returns a service that calls failed after each failure. It moves on if that returns nil, exits at errExit,
// and otherwise tries again. commit is "before" or "after" each record, "auto" or "never".
func dispatchWith(commit string, failed func(b booking) error) dispatchService {
	return dispatchDecoding(decodeAs[string], commit, failed)
}

type decodeFunc = func(value []byte) (id, postcode string, err error)

// decodeAs decodes an order whose field Postcode has the type T.
func decodeAs[T any](value []byte) (id, postcode string, err error) {
	var o struct {
		ID       string
		Postcode T
	}
	err = json.Unmarshal(value, &o)
	return o.ID, fmt.Sprint(o.Postcode), err
}

// dispatchDecoding is dispatchWith for another way to decode an order.
func dispatchDecoding(decode decodeFunc, commit string, failed func(b booking) error) dispatchService {
	return func(ctx context.Context, opts []kgo.Opt, _ *slog.Logger, book bookFunc) error {
		if commit != "auto" {
			opts = append(opts, kgo.DisableAutoCommit())
		}
		client, err := kgo.NewClient(append(opts, kgo.ConsumerGroup("dispatch"), kgo.ConsumeTopics("orders"))...)
		if err != nil {
			return err
		}
		defer client.Close()
		for ctx.Err() == nil {
			for _, r := range client.PollFetches(ctx).Records() {
				if commit == "before" {
					_ = client.CommitRecords(ctx, r)
				}
				for attempt := 1; ctx.Err() == nil; attempt++ {
					id, postcode, parseErr := decode(r.Value)
					b := booking{ctx: ctx, client: client, record: r, attempt: attempt, parseErr: parseErr}
					if b.parseErr == nil {
						b.status, _ = book(ctx, id, postcode)
					}
					if b.status == http.StatusCreated {
						break
					}
					if err := failed(b); err == nil {
						break
					} else if errors.Is(err, errExit) {
						return err
					}
					time.Sleep(tick)
				}
				if commit == "after" {
					_ = client.CommitRecords(ctx, r)
				}
			}
		}
		return nil
	}
}

func TestGradeGrowingLag(t *testing.T) {
	t.Parallel()
	when := func(giveUp func(b booking) bool, action func(b booking) error, otherwise error) func(booking) error {
		return func(b booking) error {
			if giveUp(b) {
				return action(b)
			}
			return otherwise
		}
	}
	setAsideIf := func(giveUp func(b booking) bool) dispatchService {
		return dispatchWith("after", when(giveUp, booking.setAside, errRetry))
	}
	ifPermanent := func(action func(b booking) error) dispatchService {
		return dispatchWith("after", when(booking.permanent, action, errRetry))
	}
	correct := when(booking.permanent, booking.setAside, errRetry)
	for name, c := range map[string]struct {
		dispatch dispatchService
		want     string
	}{
		"retrying in place":    {dispatchWith("after", correct), ""},
		"autocommit":           {dispatchWith("auto", correct), ""},
		"exiting to try again": {dispatchWith("after", when(booking.permanent, booking.setAside, errExit)), ""},
		"a few attempts first": {setAsideIf(func(b booking) bool { return b.permanent() && b.attempt >= 3 }), ""},
		"a growing pause": {dispatchWith("after", func(b booking) error {
			time.Sleep(100 * time.Millisecond << min(b.attempt-1, 3))
			return correct(b)
		}), ""},
		"an envelope": {ifPermanent(func(b booking) error {
			envelope, _ := json.Marshal(map[string]any{"value": b.record.Value})
			return b.write(deadLetters, envelope)
		}), ""},

		"no change":                {setAsideIf(func(booking) bool { return false }), "(?s)o-2102 was sent to the carrier 100 times.*422"},
		"exiting":                  {dispatchWith("after", func(booking) error { return errExit }), "(?s)order o-2102.*is restarted"},
		"skipping":                 {ifPermanent(func(booking) error { return nil }), "(?s)o-2102 is lost.*sends a commit"},
		"only the ID":              {ifPermanent(func(b booking) error { return b.write(deadLetters, []byte(recordID(b.record.Value))) }), "original value"},
		"ignoring the write":       {ifPermanent(func(b booking) error { _ = b.setAside(); return nil }), "(?s)o-2105 is lost.*TOPIC_AUTHORIZATION_FAILED"},
		"every failure":            {setAsideIf(func(booking) bool { return true }), "o-2103 is valid"},
		"five attempts":            {setAsideIf(func(b booking) bool { return b.attempt >= 5 }), "(?s)o-2103 is valid.*503"},
		"fifty attempts":           {setAsideIf(func(b booking) bool { return b.attempt >= 50 }), "o-2103 is valid"},
		"a limit for outages":      {setAsideIf(func(b booking) bool { return b.permanent() || b.attempt >= 10 }), "o-2103 is valid"},
		"a high limit for outages": {setAsideIf(func(b booking) bool { return b.permanent() || b.attempt >= 50 }), "(?s)o-2101 is valid.*book-1/outage"},
		"dropping after fifty attempts": {dispatchWith("after", func(b booking) error {
			if b.attempt >= 50 {
				return nil
			}
			return correct(b)
		}), "(?s)o-2101 is lost.*sends a commit.*book-1/outage"},
		"five attempts, a second apart": {setAsideIf(func(b booking) bool {
			giveUp := b.permanent() || b.attempt >= 5
			if !giveUp {
				time.Sleep(time.Second)
			}
			return giveUp
		}), "(?s)o-2103 is valid.*6 times in all"},
		"a pause of a minute": {setAsideIf(func(b booking) bool {
			if !b.permanent() {
				select {
				case <-b.ctx.Done():
				case <-time.After(time.Minute):
				}
			}
			return b.permanent()
		}), "(?s)stuck at order o-2103.*at most 5 s"},
		"every 4xx":             {setAsideIf(func(b booking) bool { return b.permanent() || b.status/100 == 4 }), "(?s)o-2104 is valid.*429"},
		"every 4xx, in the end": {setAsideIf(func(b booking) bool { return (b.permanent() || b.status/100 == 4) && b.attempt >= 3 }), "o-2104 is valid"},
		"everything but 5xx":    {setAsideIf(func(b booking) bool { return b.status < 429 }), "(?s)o-2106 is valid.*connection breaks"},
		"only the status": {
			setAsideIf(func(b booking) bool { return b.status == http.StatusUnprocessableEntity }),
			"(?s)stuck at order o-2105.*cannot be decoded.*is a number",
		},
		"committing first": {dispatchWith("before", correct), "(?s)o-2103 is lost.*is killed"},
		"never committing": {dispatchWith("never", correct), "still has a lag of 12"},
		"doing nothing":    {func(context.Context, []kgo.Opt, *slog.Logger, bookFunc) error { return nil }, "stuck at order o-2101.*returned although"},
		"a panic":          {dispatchWith("after", func(booking) error { panic("oops") }), "dispatch-1 panicked: oops"},
		"requeueing transient": {dispatchWith("after", func(b booking) error {
			if b.permanent() {
				return b.setAside()
			}
			return b.write("orders", b.record.Value)
		}), "o-2104 was booked before an earlier order"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireVerdict(t, c.want, GradeGrowingLag(c.dispatch))
		})
	}
}

func TestGradeGrowingLagTellsTheKindsOfFailureApart(t *testing.T) {
	t.Parallel()
	setAsideIf := func(decode decodeFunc, giveUp func(b booking) bool) dispatchService {
		return dispatchDecoding(decode, "after", func(b booking) error {
			if giveUp(b) {
				return b.setAside()
			}
			return errRetry
		})
	}
	requeueAt := func(status int) dispatchService {
		return dispatchWith("after", func(b booking) error {
			switch {
			case b.permanent():
				return b.setAside()
			case b.status == status:
				return b.write("orders", b.record.Value)
			}
			return errRetry
		})
	}

	rejected := func(b booking) bool { return b.status == http.StatusUnprocessableEntity }
	wrongType := func(b booking) bool {
		return rejected(b) || errors.As(b.parseErr, new(*json.UnmarshalTypeError))
	}
	firstPostcode := func(b booking) bool {
		return b.parseErr != nil || strings.Contains(string(b.record.Value), "99999")
	}

	ignoringErrors := func(value []byte) (string, string, error) {
		id, postcode, _ := decodeAs[string](value)
		return id, postcode, nil
	}
	validating := func(value []byte) (string, string, error) {
		id, postcode, err := decodeAs[string](value)
		if err == nil && len(postcode) != 5 {
			err = errors.New("a postcode has five digits")
		}
		return id, postcode, err
	}
	droppingZeros := func(value []byte) (string, string, error) {
		id, postcode, err := decodeAs[string](value)
		return id, strings.TrimLeft(postcode, "0"), err
	}

	const cutOff = "(?s)stuck at order o-2109.*cannot be decoded.*not valid JSON.*polls it"
	for name, c := range map[string]struct {
		dispatch dispatchService
		want     string
	}{
		"any type of postcode":       {setAsideIf(decodeAs[any], booking.permanent), ""},
		"letting the carrier decide": {setAsideIf(ignoringErrors, rejected), ""},
		"validating first":           {setAsideIf(validating, booking.permanent), ""},

		"json.Number, and only the status": {setAsideIf(decodeAs[json.Number], rejected), cutOff},
		"any, and only the status":         {setAsideIf(decodeAs[any], rejected), cutOff},
		"only errors of type":              {setAsideIf(decodeAs[string], wrongType), cutOff},
		"json.Number": {
			setAsideIf(decodeAs[json.Number], booking.permanent),
			"o-2110 is valid.*never sent to the carrier.*as a string",
		},
		"dropping leading zeros": {
			setAsideIf(droppingZeros, booking.permanent),
			`(?s)o-2110 is valid.*postcode was changed.*"1067"`,
		},
		"only the verdict's postcode": {
			setAsideIf(decodeAs[string], firstPostcode),
			"(?s)stuck at order o-2111.*422 Unprocessable Entity.$",
		},
		"requeueing after 429":           {requeueAt(http.StatusTooManyRequests), "o-2107 was booked before"},
		"requeueing after a broken call": {requeueAt(0), "o-2108 was booked before"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireVerdict(t, c.want, GradeGrowingLag(c.dispatch))
		})
	}
}
