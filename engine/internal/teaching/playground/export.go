package playground

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"logbook/engine/lab/stage"
)

// exportTest generates the source of a Go test that repeats the user's run and asserts its outcome. The source has no
// package clause, so that the web page can offer it both as a file and as a notebook cell.
func (s *Session) exportTest() string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("import (\n\t\"testing\"\n\t\"time\"\n\n\t\"github.com/stretchr/testify/require\"\n\n\t%q\n)\n", reflect.TypeFor[stage.Stage]().PkgPath())
	name, title := s.Scenario.Name, s.Scenario.Title
	if s.rule.Label != "" {
		name, title = name+"-"+s.ruleName(), title+" ("+s.rule.Label+")"
	}
	line("// %s.\nfunc Test%s(t *testing.T) {", title, goName(name))
	line("\toptions := stage.Options{Brokers: %d, Latency: %s}", len(s.brokers), goDuration(latency))
	if s.rule.design != "" {
		line("\toptions.Design = stage.%s()", s.rule.design)
	}
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(s.rule.settings)) {
		settings = append(settings, fmt.Sprintf("%q: %q", name, s.rule.settings[name]))
	}
	if settings != nil {
		line("\toptions.Settings = map[string]string{%s}", strings.Join(settings, ", "))
	}
	for _, statement := range s.exportSetup() {
		line("\t%s", statement)
	}
	line("\ts.Advance(%s)\n", goDuration(warmUp))
	for _, statement := range s.exportActions() {
		line("\t%s", statement)
	}
	if len(s.actions) > 0 {
		line("")
	}
	for _, statement := range s.exportAssertions() {
		line("\t%s", statement)
	}
	line("}")
	return b.String()
}

func (s *Session) exportSetup() (code []string) {
	add := func(format string, args ...any) { code = append(code, fmt.Sprintf(format, args...)) }
	if s.app == nil {
		add("s, p := stage.Open(options), stage.Partition{Topic: %q}", partition.Topic)
		add("s.CreateTopic(p.Topic, 1, %d)", s.Scenario.replicas)
		return code
	}
	add("s := stage.Open(options)")
	add("s.CreateTopic(%q, %d, %d)", ordersTopic, s.Scenario.partitions, s.Scenario.replicas)
	for id := range s.Scenario.partitions {
		add("p%d := stage.Partition{Topic: %q, ID: %[1]d}", id, ordersTopic)
	}
	return append(code, s.app.exportClients()...)
}

func (s *Session) exportActions() (code []string) {
	add := func(format string, args ...any) { code = append(code, fmt.Sprintf(format, args...)) }
	writes := 0
	for i, a := range s.actions {
		switch {
		case a.verb == "wait":
			add("s.Advance(%s)", goDuration(a.n))
		case a.verb == "order":
			add(`producer.Send(p%d, "%c")`, a.n, valueNames[writes])
			writes++
		case a.verb == "lose-ack":
			add("producer.DropNextAck()")
		case a.verb == "crash":
			add("consumers.Kill(%d)", a.n)
		case a.verb == "launch":
			add("consumers.Start(%d)", a.n)
		case a.verb == "produce":
			w := s.writes[writes]
			writes++
			if w.Acks == "0" {
				add("// acks=0: the response is ignored.")
				add("%s", exportSend(w, w.firstBroker))
			} else {
				add("write%d := %s", writes, exportSend(w, w.firstBroker))
			}
		case a.verb == "resend":
			add("write%d = %s", writes, exportSend(s.writes[writes-1], a.broker))
		case a.verb == "set":
			add("s.Configure(p.Topic, %q, %q)", a.name, a.value)
		case a.to != 0:
			add("s.InFlight(%d, %d, %q)[%d].%s()", a.broker, a.to, a.name, a.n, messageVerbs[a.verb].method)
		default:
			add(brokerVerbs[a.verb].code, a.broker)
		}
		if (a.verb == "produce" || a.verb == "resend") && (i+1 == len(s.actions) || s.actions[i+1].verb != "wait") {
			add("s.Advance(0)")
		}
	}
	return code
}

func exportSend(w *write, broker int) string {
	mode := "AcksLeader"
	if w.Acks == "all" {
		mode = "AcksAll"
	}
	return fmt.Sprintf("s.Send(%d, p, stage.%s, %q)", broker, mode, w.Value)
}

func (s *Session) exportAssertions() (code []string) {
	if s.app != nil {
		return s.app.exportAssertions()
	}
	add := func(format string, args ...any) { code = append(code, fmt.Sprintf(format, args...)) }
	for _, text := range s.Violations() {
		add("// %s", text)
	}
	for i, w := range s.writes {
		switch {
		case w.Acks == "0":
		case w.Acknowledged:
			add(`require.True(t, write%d.Done && write%[1]d.Err == nil, "%s is acknowledged")`, i+1, w.Value)
		case w.response.Done:
			add(`require.Error(t, write%d.Err, "%s fails")`, i+1, w.Value)
		default:
			add(`require.False(t, write%d.Done, "%s gets no response")`, i+1, w.Value)
		}
	}
	add("require.EqualValues(t, %d, s.Leader(p))", s.stage.Leader(partition))
	for i, b := range s.brokers[:s.Scenario.replicas] {
		var values []string
		for _, r := range b.Log {
			values = append(values, r.Value)
		}
		add("%s", requireValues(values, fmt.Sprintf("s.Held(%d, p)", i+1)))
	}
	return code
}

// requireValues returns an assertion that a Go expression has the given values.
func requireValues(values []string, expression string) string {
	if len(values) == 0 {
		return fmt.Sprintf("require.Empty(t, %s)", expression)
	}
	return fmt.Sprintf("require.Equal(t, %#v, %s)", values, expression)
}

func goDuration(ms int) string { return fmt.Sprintf("%d * time.Millisecond", ms) }

// goName turns "kip-101-safe" into "KIP101Safe".
func goName(name string) (out string) {
	for word := range strings.SplitSeq(strings.ReplaceAll(name, "kip", "KIP"), "-") {
		out += strings.ToUpper(word[:1]) + word[1:]
	}
	return out
}
