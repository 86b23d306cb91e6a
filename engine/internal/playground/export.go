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
	line("\ts, p := stage.Open(options), stage.Partition{Topic: %q}", partition.Topic)
	line("\ts.CreateTopic(p.Topic, 1, %d)\n\ts.Advance(%s)\n", s.Scenario.replicas, goDuration(warmUp))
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

func (s *Session) exportActions() (code []string) {
	add := func(format string, args ...any) { code = append(code, fmt.Sprintf(format, args...)) }
	writes := 0
	for i, a := range s.actions {
		switch {
		case a.verb == "wait":
			add("s.Advance(%s)", goDuration(a.n))
		case a.verb == "produce":
			value, broker := s.writes[writes].Value, s.writes[writes].broker
			writes++
			switch a.value {
			case "0":
				add("// acks=0: the response is ignored.")
				add("s.Send(%d, p, stage.AcksLeader, %q)", broker, value)
			case "1":
				add("write%d := s.Send(%d, p, stage.AcksLeader, %q)", writes, broker, value)
			default:
				add("write%d := s.Send(%d, p, stage.AcksAll, %q)", writes, broker, value)
			}
			if i+1 == len(s.actions) || s.actions[i+1].verb != "wait" {
				add("s.Advance(0)")
			}
		case a.verb == "set":
			add("s.Configure(p.Topic, %q, %q)", a.name, a.value)
		case a.to != 0:
			add("s.InFlight(%d, %d, %q)[%d].%s()", a.broker, a.to, a.name, a.n, messageVerbs[a.verb].method)
		default:
			add(brokerVerbs[a.verb].code, a.broker)
		}
	}
	return code
}

func (s *Session) exportAssertions() (code []string) {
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
		if values == nil {
			add("require.Empty(t, s.Held(%d, p))", i+1)
		} else {
			add("require.Equal(t, %#v, s.Held(%d, p))", values, i+1)
		}
	}
	return code
}

func goDuration(ms int) string { return fmt.Sprintf("%d * time.Millisecond", ms) }

// goName turns "kip-101-safe" into "KIP101Safe".
func goName(name string) (out string) {
	for word := range strings.SplitSeq(strings.ReplaceAll(name, "kip", "KIP"), "-") {
		out += strings.ToUpper(word[:1]) + word[1:]
	}
	return out
}
