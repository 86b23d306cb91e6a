package oncall

import (
	"iter"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/kafkatest"
)

// GradePayroll is the grader of lesson 30. After the checks of gradeStoppedConsumers, it lets
// SIGTERM end the salaries early, before each of them in turn, and then lets it interrupt a
// commit that waits to be retried, and a lookup. Each of those runs must end its transaction, pay
// everyone or nobody, and report success only if it paid everyone.
func GradePayroll(payroll payrollJob, balances balancesService) error {
	if err := gradeStoppedConsumers(payroll, balances); err != nil {
		return err
	}

	opt := kafkatest.Options{Topics: map[string]int{"ledger": ledgerPartitions}}
	return grade(opt, func(in *Incident) {
		b := &bank{in: in, payroll: payroll}
		staff := employees[:3]

		// A job may loop over the salaries more than once, for example to look up the accounts.
		const maxLoops = 3
		for rows := 1; rows < maxLoops*len(staff); rows++ {
			ended := b.endSalariesEarly(staff, rows)
			if !ended {
				break
			}
		}
		b.endSalariesEarly(staff, 0)
		b.interruptCommit(staff)
		b.interruptLookup()
	})
}

// A salaryQuery yields salaries as a database query would, until SIGTERM ends it.
type salaryQuery struct {
	month string
	staff []string
	rows  atomic.Int64 // how many more it yields before SIGTERM, in all loops together
}

func (q *salaryQuery) salaries(p *process) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for employee, entry := range salaries(q.month, q.staff) {
			left := q.rows.Add(-1)
			if left < 0 {
				p.os.Terminate()
				p.in.note(salaryID(q.month, employee),
					"%s gets SIGTERM, and its loop ends before this salary, without an error.", p.name)
			} else if !yield(employee, entry) {
				return
			}
		}
	}
}

// endSalariesEarly judges a run in which SIGTERM ends the salaries after a number of rows. It
// reports false if the job did not ask for more rows than that.
func (b *bank) endSalariesEarly(staff []string, rows int) bool {
	const event = "SIGTERM ended the list of salaries early"
	const advice = "check the original ctx after the loop, " +
		"and if it is canceled, abort and return an error"

	query := &salaryQuery{month: monthOfRun(b.runs + 1), staff: staff}
	query.rows.Store(int64(rows))
	name, err := b.runPayroll(payrollRun{month: query.month, salaries: query.salaries})
	if query.rows.Load() >= 0 {
		return false
	}

	if len(b.transactions("Ongoing")) > 0 {
		b.in.failf(salaryID(query.month, staff[0]), "%s, and %s then left its transaction open, "+
			"so card payments wait for the next run; check the original ctx after the loop, "+
			"and if it is canceled, abort with a context that SIGTERM does not cancel", event, name)
	}

	unpaid := unpaidSalaries(b.in.Cluster.Records("ledger"), query.month, staff)
	if len(unpaid) == 0 {
		return true
	}
	id, paid := unpaid[len(unpaid)-1], len(staff)-len(unpaid)
	if paid > 0 {
		b.in.note(id, "%s commits its transaction without this salary.", name)
	}
	if err == nil {
		b.in.note(id, "%s reports success.", name)
	}

	switch {
	case paid > 0:
		b.in.failf(id, "%s, and %s then committed, so it paid %d of %d employees; %s",
			event, name, paid, len(staff), advice)
	case err == nil:
		b.in.failf(id, "%s, and %s then reported success, although it paid nobody; %s",
			event, name, advice)
	}
	return true
}

// interruptCommit judges a run that gets SIGTERM while its client waits to retry the commit. Unlike
// a SIGTERM during the request, that leaves the transaction open if the client gives up.
func (b *bank) interruptCommit(staff []string) {
	month := monthOfRun(b.runs + 1)
	b.in.Cluster.FailRequests(kafkatest.Requests{Type: "EndTxn"}, "COORDINATOR_LOAD_IN_PROGRESS")
	name, err := b.runPayroll(payrollRun{
		month:           month,
		sigtermAtCommit: true,
		salaries:        func(*process) iter.Seq2[string, []byte] { return salaries(month, staff) },
	})

	if len(b.transactions("Ongoing")) > 0 {
		b.in.failf(salaryID(month, staff[0]), "SIGTERM interrupted the commit of %s, which left its "+
			"transaction open, so card payments wait for the next run; the client refuses to abort "+
			"after an interrupted commit, so commit with a context that SIGTERM does not cancel", name)
	}

	unpaid := unpaidSalaries(b.in.Cluster.Records("ledger"), month, staff)
	if len(unpaid) > 0 && err == nil {
		b.in.failf(unpaid[0], "SIGTERM interrupted the commit of %s, which reported success, "+
			"although it did not pay everyone; return the commit's error", name)
	}
}

// interruptLookup judges a run in which SIGTERM makes accountOf fail, so that the job handles that
// error with a context that is already canceled.
func (b *bank) interruptLookup() {
	month, employee := monthOfRun(b.runs+1), employees[1]
	name, err := b.runPayroll(payrollRun{month: month, sigtermAtLookup: employee})

	id := salaryID(month, employee)
	if len(b.transactions("Ongoing")) > 0 {
		b.in.failf(id, "SIGTERM made accountOf fail, and %s then left its transaction open, so card "+
			"payments wait for the next run; abort with a context that SIGTERM does not cancel", name)
	}

	unpaid := unpaidSalaries(b.in.Cluster.Records("ledger"), month, employees)
	paid := len(employees) - len(unpaid)
	if len(unpaid) > 0 && (paid > 0 || err == nil) {
		b.in.failf(id, "SIGTERM made accountOf fail, and %s then paid %d of %d employees; "+
			"abort, and return the error", name, paid, len(employees))
	}
}

// sigtermAtEndTxn sends SIGTERM when the coordinator has refused a process's first EndTxn request.
type sigtermAtEndTxn struct{ p *process }

func (s sigtermAtEndTxn) OnBrokerRead(
	_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error,
) {
	if kmsg.Key(key) != kmsg.EndTxn || s.p.terminated.Load() {
		return
	}
	s.p.noteAll("%s asks to commit, and the coordinator tells it to try again.", s.p.name)
	s.p.os.Terminate()
}
