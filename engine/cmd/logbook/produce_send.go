package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"logbook/engine/internal/clients/delivery"
	"logbook/engine/internal/clients/fileimport"
	"logbook/engine/internal/clients/liveinput"
	"logbook/engine/internal/defaults"
	"logbook/engine/internal/quantity"
	"logbook/engine/opener"
	"logbook/engine/stream"
)

const (
	// lingerFor is how long the producer waits to fill a batch.
	lingerFor = 20 * time.Millisecond

	// readAheadTime and readAheadBytes limit how much of a pipe is validated before any is sent.
	readAheadTime  = time.Second + liveinput.SignalDelay // the end of a pipe is reported that much later
	readAheadBytes = 32 << 20
)

// sendProgress describes the records that were sent from all inputs.
type sendProgress struct {
	bar           *progressbar.ProgressBar
	sent, expired int64
	span          fileimport.Span
}

// sendAll sends the inputs to a topic, until one fails, and prints a summary.
func (p *produceCmd) sendAll(cmd *cobra.Command, s *stream.Client, name string, inputs []inputFile) error {
	if p.o.targetKind() != opener.Directory {
		transport, stop := delivery.LimitDrain(cmd.Context(), s.Transport(), p.writeTimeout(cmd))
		defer stop()
		s = stream.New(transport)
	}
	opt := stream.ProducerOptions{Acks: stream.Acks(p.acks), Linger: lingerFor, BufferBytes: 2 * maxLine}
	producer, err := s.Producer(cmd.Context(), name, opt)
	if err != nil {
		return err
	}

	total := &sendProgress{bar: newProgressBar(cmd.ErrOrStderr(), totalSize(inputs), "sending")}
	for i, in := range inputs {
		out := &delivery.Sender{Producer: producer, Partition: p.partition}
		err = out.Finish(p.sendInput(cmd, in.Reader, out, total))
		p.progress = describeStored(producer.Stats().Acknowledged, in.name, out)
		if err != nil {
			err = in.label(err)
			if i+1 < len(inputs) {
				err = fmt.Errorf("%w; the remaining files were not sent", err)
			}
			break
		}
	}

	err = errors.Join(err, s.Close())
	_ = total.bar.Finish()
	p.printSummary(cmd, name, producer.Stats().Acknowledged, total, err)
	return err
}

// writeTimeout returns how long the client waits for one batch.
func (p *produceCmd) writeTimeout(cmd *cobra.Command) time.Duration {
	if p.o.targetKind() == opener.Kafka && !isFlagGiven(cmd, "timeout") {
		return defaults.RetryTimeout
	}
	return cmp.Or(p.o.timeout, defaults.RetryTimeout)
}

func (p *produceCmd) printSummary(cmd *cobra.Command, name string, stored int64, total *sendProgress, err error) {
	if total.expired > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: the retention of %s will delete %s as too old; "+
			"to keep such records, set retention.ms=-1 on the topic\n", name, quantity.Count(total.expired, "record"))
	}

	switch {
	case p.o.json:
		report := map[string]any{"topic": name, "records": stored, "read": total.sent}
		if errors.Is(err, context.Canceled) {
			report["interrupted"] = true
		}
		_ = json.NewEncoder(cmd.OutOrStdout()).Encode(report) // main reports a failure
	case err == nil:
		summary := quantity.Count(stored, "record") + " sent to " + name
		if p.load.Time != "" {
			summary += total.span.Clause()
		}
		fmt.Fprintln(cmd.ErrOrStderr(), summary)
	}
}

// describeStored says what an interrupted produce has stored, and where it stopped. The argument
// out belongs to the input that it was reading.
func describeStored(stored int64, input string, out *delivery.Sender) string {
	if stored == 0 && out.Failed == 0 {
		return errNothingStored.Error()
	}
	if input == "-" {
		input = "standard input"
	}

	end := "before " + input
	if out.Sent > 0 {
		end = fmt.Sprintf("after the record on line %d of %s", out.LastLine, input)
	}
	return fmt.Sprintf("it stopped %s, with %s stored; loading the same input again repeats "+
		"the stored records", end, quantity.Count(stored, "record"))
}

// sendInput sends the records of one input. A pipe or a terminal cannot be read again, so there an
// interrupt stops only the reading.
func (p *produceCmd) sendInput(cmd *cobra.Command, in io.Reader, out *delivery.Sender, total *sendProgress) error {
	ctx := cmd.Context()

	// Examine the input now, because a pipe can be closed as soon as the reading starts.
	live := asRegularFile(in) == nil
	piped := live && !isTerminal(in)
	if live {
		in = liveinput.NewReader(ctx, in)
		ctx = context.WithoutCancel(ctx)
	}
	from := p.readAsync(ctx, in, func(note string) { noteOverBar(cmd.ErrOrStderr(), note) })

	var held []input
	if piped {
		var err error
		switch held, err = readAhead(from); {
		case err != nil && total.sent > 0:
			return fmt.Errorf("%w; none of this input was stored, but the earlier ones were", err)
		case err != nil:
			return fmt.Errorf("%w; %w", err, errNothingStored)
		}
	}

	for {
		var i input
		if len(held) > 0 {
			i, held = held[0], held[1:]
		} else {
			i = <-from // is closed once ctx is done
		}

		if i.err == io.EOF {
			return nil
		}
		if err := cmp.Or(i.err, ctx.Err()); err != nil {
			return err
		}
		if err := out.Send(ctx, i.record, i.line); err != nil {
			return err
		}
		total.add(i)
	}
}

func (s *sendProgress) add(i input) {
	_ = s.bar.Add(i.size)
	s.span.Add(i.record.Timestamp)
	s.sent++
	if i.expired {
		s.expired++
	}
}

// readAsync parses records in a goroutine. Unless ctx is canceled, the last value on the channel
// carries io.EOF or the error that stopped the parsing.
func (p *produceCmd) readAsync(ctx context.Context, in io.Reader, warn func(note string)) <-chan input {
	out := make(chan input, 64)
	go func() {
		defer close(out)
		s := p.openChecked(in, warn)
		for {
			i := s.next()
			select {
			case out <- i:
			case <-ctx.Done():
				return
			}
			if i.err != nil {
				return
			}
		}
	}()
	return out
}

// readAhead collects the first records of a pipe. It returns an error if one is invalid.
func readAhead(from <-chan input) (held []input, err error) {
	var enough <-chan time.Time // nil before the first record
	for size := 0; size < readAheadBytes; {
		select {
		case i := <-from:
			if i.err != nil && i.err != io.EOF && !errors.Is(i.err, fileimport.ErrInterrupted) {
				return nil, i.err
			}
			held = append(held, i)
			if i.err != nil {
				return held, nil
			}
			size += i.size
			if enough == nil {
				enough = time.After(readAheadTime)
			}
		case <-enough:
			return held, nil
		}
	}
	return held, nil
}
