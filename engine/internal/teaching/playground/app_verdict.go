package playground

import (
	"fmt"
	"slices"

	"logbook/engine/internal/teaching/animation"
	"logbook/engine/internal/teaching/simclient"
)

// The problems that a record of the orders topic can have.
const (
	duplicate = "duplicate" // an earlier record of the partition is the same order
	skipped   = "skipped"   // the committed offset has passed it, and no consumer has processed it or is about to
	repeated  = "repeated"  // it was processed more than once
)

// violations explains each problem that an incident's safe rule prevents. The argument is a phrase such as "Order a is".
var violations = []struct{ problem, text string }{
	{duplicate, "%s stored more than once: the producer retried a write that had already succeeded."},
	{skipped, "%s never billed: the consumer committed its offset before the work, and did not finish."},
	{repeated, "%s billed more than once: a consumer took too long over its batch, and lost its partition before it could commit."},
}

// bill records that a consumer has processed a record.
func (a *app) bill(consumer int, r simclient.Record) {
	e, again := a.entryOf(r), a.timesBilled(r.Value) > 0
	e.Processed++
	a.billed[consumer-1] = append(a.billed[consumer-1], animation.Work{Value: r.Value, Again: again})
	switch {
	case e.Processed > 1 && !e.overran:
		a.s.logEvent("note", "Consumer %d bills %s again: it was billed before, but not committed. No setting prevents this, so work must be safe to repeat.",
			consumer, r.Value)
	case again:
		a.s.logEvent("work", "Consumer %d bills %s again", consumer, r.Value)
	default:
		a.s.logEvent("work", "Consumer %d bills %s", consumer, r.Value)
	}
}

func (a *app) timesBilled(order string) (n int) {
	for _, billed := range a.billed {
		for _, w := range billed {
			if w.Value == order {
				n++
			}
		}
	}
	return n
}

// judge finds each record's problem, and logs a violation whenever one affects a further order.
func (a *app) judge() {
	found := map[string][]string{}
	for id, log := range a.logs {
		for offset, e := range log {
			switch {
			case offset > 0 && log[offset-1].Value == e.Value: // copies are adjacent, because the producer sends one order at a time
				e.Problem = duplicate
			case e.Processed == 0 && offset < a.committed[id] && !a.isInBatch(id, offset):
				e.Problem = skipped
			case e.Processed > 1:
				e.Problem = repeated
			default:
				e.Problem = ""
			}
			// A repeat after a crash is the price of at-least-once delivery, not a broken guarantee.
			isViolation := e.Problem != "" && (e.Problem != repeated || e.overran)
			if isViolation && !slices.Contains(a.problems[e.Problem], e.Value) {
				a.problems[e.Problem] = append(a.problems[e.Problem], e.Value)
				found[e.Problem] = a.problems[e.Problem]
			}
		}
	}
	for _, v := range violations {
		if orders := found[v.problem]; orders != nil {
			text := fmt.Sprintf(v.text, describeOrders(orders))
			a.s.addViolation(text, func(shown *violation) {
				if v.problem == duplicate {
					shown.text = text + " " + a.describeCopies(orders)
				}
			})
		}
	}
}

// describeCopies says whether the customer has paid for every copy of some orders.
func (a *app) describeCopies(orders []string) string {
	isWaiting := func(e *entry) bool { return e.Processed == 0 && slices.Contains(orders, e.Value) }
	if slices.ContainsFunc(slices.Concat(a.logs...), isWaiting) {
		return "A consumer bills every copy that it reads."
	}
	return "Each copy was billed."
}

func (a *app) isInBatch(id, offset int) bool {
	for n := 1; n <= consumerCount; n++ {
		if slices.ContainsFunc(a.group.Status(n).Batch, func(r simclient.Record) bool { return r.Partition.ID == id && int(r.Offset) == offset }) {
			return true
		}
	}
	return false
}

// describeSuccess is the verdict on a run with no violation.
func (a *app) describeSuccess() string {
	var waiting, again []string
	for _, order := range a.orders {
		if n := a.timesBilled(order.Value); n == 0 {
			waiting = append(waiting, order.Value)
		} else if n > 1 {
			again = append(again, order.Value)
		}
	}
	switch {
	case waiting != nil:
		return fmt.Sprintf("No order was skipped. %s still waiting.", describeOrders(waiting))
	case again != nil:
		return fmt.Sprintf("No order was skipped. %s repeated after the crash, so billing must recognize an order that it has seen.", describeOrders(again))
	}
	return "Every order was billed exactly once."
}

// describeOrders returns a phrase such as "Order a is" or "Orders a and b are".
func describeOrders(orders []string) string {
	const most = 5
	if len(orders) > most {
		return fmt.Sprintf("%d orders are", len(orders))
	}
	return plural(len(orders), "Order ", "Orders ") + listWords(orders) + plural(len(orders), " is", " are")
}
