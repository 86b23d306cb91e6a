package playground

import (
	"fmt"
	"strings"
)

// exportClients returns the statements that create the application's clients in an exported test.
func (a *app) exportClients() []string {
	opt := a.s.rule.group
	fields := []string{"ProcessingTime: " + goDuration(int(opt.ProcessingTime.Milliseconds()))}
	if opt.CommitFirst {
		fields = append(fields, "CommitFirst: true")
	}
	if opt.MaxPollRecords > 0 {
		fields = append(fields, fmt.Sprint("MaxPollRecords: ", opt.MaxPollRecords), "MaxPollInterval: "+goDuration(int(opt.MaxPollInterval.Milliseconds())))
	}
	return []string{
		fmt.Sprintf("producer := s.NewProducer(stage.ProducerOptions{Idempotent: %v})", a.s.rule.producer.Idempotent),
		fmt.Sprintf("settings := stage.GroupOptions{%s}", strings.Join(fields, ", ")),
		fmt.Sprintf("consumers := s.NewGroup(%q, %q, settings)", billingGroup, ordersTopic),
	}
}

func (a *app) exportAssertions() (code []string) {
	for _, v := range violations {
		if orders := a.problems[v.problem]; orders != nil {
			code = append(code, "// "+fmt.Sprintf(v.text, describeOrders(orders)))
		}
	}
	code = append(code, requireValues(a.producer.Acknowledged(), "producer.Acknowledged()"))
	for id := range a.logs {
		p := ordersPartition(id)
		if leader := a.s.stage.Leader(p); leader != 0 {
			code = append(code, requireValues(a.s.stage.Held(leader, p), fmt.Sprintf("s.Held(s.Leader(p%d), p%[1]d)", id)))
		}
		offset, ok := a.group.Committed(p)
		if !ok {
			offset = -1
		}
		code = append(code, fmt.Sprintf("require.EqualValues(t, %d, consumers.Committed(p%d))", offset, id))
	}
	for n := 1; n <= consumerCount; n++ {
		code = append(code, requireValues(a.group.Processed(n), fmt.Sprintf("consumers.Processed(%d)", n)))
	}
	return code
}
