package oncall

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"logbook/engine/kafkatest"
	"logbook/internal/faketb"
)

// A trial is one run of a sweep, with the stories of its records.
type trial struct {
	*Incident
	*kafkatest.Run
	last *process
}

// sweep runs a script once for each fault at each of a service's requests and calls, and returns the first verdict.
func sweep(topics map[string]int, run func(tr *trial)) error {
	return sweepCluster(kafkatest.Options{Topics: topics}, run)
}

func sweepCluster(opt kafkatest.Options, run func(tr *trial)) error {
	err := faketb.Run("grader", func(t testing.TB) {
		kafkatest.Sweep(quiet{t}, opt, func(t testing.TB, r *kafkatest.Run) {
			run(&trial{Incident: &Incident{Cluster: r.Cluster, t: t, stories: map[string][]string{}}, Run: r})
		})
	})
	if err == nil {
		return nil
	}
	verdict, fault := splitReport(err.Error())
	return errors.New(verdict + fault)
}

// quiet leaves a sweep's summary out of a cell's output.
type quiet struct{ testing.TB }

func (quiet) Log(...any) {}

// splitReport splits the failure of a sweep into the test's message and the line that names the fault, with a newline
// before it. It drops the list of steps.
func splitReport(text string) (message, fault string) {
	const prefix = "\nfault: "
	message, report, found := strings.Cut(text, prefix)
	if !found {
		return message, ""
	}
	fault, _, _ = strings.Cut(report, "\n")
	return message, prefix + fault
}

// A serviceMain runs a service as p. call makes one of its calls a point of the sweep.
type serviceMain func(p *process, call callFunc) error

type callFunc func(ctx context.Context, name, id string, effect func()) error

// runJob runs a service until it succeeds.
func (tr *trial) runJob(service string, main serviceMain) {
	if tr.Fault == kafkatest.Outage {
		tr.t.Skip("a job either waits for the end of an outage or fails, and other faults show both")
	}
	tr.explain(service, func() { tr.Job(tr.follow(service, main)) })
}

// runConsumer runs a service until the group of the same name has caught up with a topic.
func (tr *trial) runConsumer(service, topic string, main serviceMain) {
	tr.explain(service, func() { tr.Consumer(service, []string{topic}, tr.follow(service, main)) })
}

type workFunc = func(ctx context.Context, value []byte) error

// longOutage outlasts a few retries with backoff, after which a wrong fix drops the record. It costs
// no time if the service returns the error, since an outage ends with the process.
const longOutage = 20 * time.Second

// sweepWorker checks that a consumer does its work, the call of that name, at least once for each record. verdict has a
// verb for the record's ID.
func sweepWorker(service, topic, name string, ids []string, verdict string, main func(p *process, work workFunc) error) error {
	opt := kafkatest.Options{Topics: map[string]int{topic: 1}, SweepOutage: longOutage}
	return sweepCluster(opt, func(tr *trial) {
		for _, id := range ids {
			tr.Produce(topic, fmt.Sprintf(`{"id":%q}`, id))
		}
		var done idList
		tr.runConsumer(service, topic, func(p *process, call callFunc) error {
			return main(p, func(ctx context.Context, value []byte) error {
				return call(ctx, name, recordID(value), func() { done.add(recordID(value)) })
			})
		})
		for _, id := range ids {
			if !slices.Contains(done.list(), id) {
				tr.note(id, "The group's lag is 0, so no member will read it again.")
				tr.failf(id, verdict, id)
			}
		}
	})
}

// explain adds the story of the latest record to a failure that the sweep finds by itself, such as a hang.
func (tr *trial) explain(service string, run func()) {
	err := faketb.Catch(run)
	if processes := tr.started(); len(processes) > 0 {
		tr.last = processes[len(processes)-1]
	}
	if err == nil {
		return
	}
	id := ""
	if tr.last != nil {
		id = tr.last.lastRecord()
	}
	tr.failf(id, "%s", strings.NewReplacer("kafkatest: process ", service+"-", "kafkatest: ", "").Replace(err.Error()))
}

// follow makes each process of the sweep tell the stories of its records.
func (tr *trial) follow(service string, main serviceMain) func(*kafkatest.Process) error {
	return func(swept *kafkatest.Process) error {
		p := tr.attach(fmt.Sprint(service, "-", len(tr.started())+1), swept)
		err := main(p, func(ctx context.Context, name, id string, effect func()) error {
			err := swept.Call(ctx, name, id, effect)
			if err != nil {
				p.note(id, "%s gets an error from %s: %v.", p.name, name, rootCause(err))
			}
			return err
		})
		if !p.os.Gone() {
			p.noteExit()
		}
		return err
	}
}

func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}
