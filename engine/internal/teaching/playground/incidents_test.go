package playground

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/teaching/animation"
)

func start(t *testing.T, name string, safe bool) *Session {
	t.Helper()
	s, err := Start(name, safe)
	require.NoError(t, err)
	return s
}

// summarize returns each replica's log, with a star on the leader: "ab* ab a".
func summarize(f animation.Frame) string {
	var logs []string
	for i, b := range f.Brokers {
		log := ""
		for _, r := range b.Log {
			log += r.Value
		}
		if log == "" {
			log = "-"
		}
		if f.Leader == i+1 {
			log += "*"
		}
		if b.Replica {
			logs = append(logs, log)
		}
	}
	return strings.Join(logs, " ")
}

// afterEachStep describes the frame at the end of each step of the guide.
func afterEachStep(s *Session, describe func(animation.Frame) string) []string {
	states := make([]string, len(s.guide))
	for i, step := range s.guide {
		for _, f := range s.Recording.Frames {
			if f.At <= step.End {
				states[i] = describe(f)
			}
		}
	}
	return states
}

// eventTexts returns the texts of the run's events of one kind, one on a line.
func eventTexts(s *Session, kind string) string {
	var texts []string
	for _, e := range s.Recording.Events {
		if e.Kind == kind {
			texts = append(texts, e.Text)
		}
	}
	return strings.Join(texts, "\n")
}

// The playground's web page explains known Kafka failure scenarios step by step. Check every replica's log after each
// step, so that those explanations stay true.
func TestIncidents(t *testing.T) {
	want := map[string]struct{ unsafe, safe, violation string }{
		"acks-1": {
			"a* a a, ab* a a, ab a* a, ac ac* ac", "a* a a, ab* a a, ab a* a, abc abc* abc",
			"b was acknowledged with acks=1 and is lost: broker 2 became leader before",
		},
		"isolated-leader": {
			"a* a a, a* a a, ab* a a, ab a* a, ac ac* ac", "a* a a, a* a a, a* a a, a a a*, ac ac ac*",
			"b was acknowledged with acks=all and is lost: .* unclean election",
		},
		"kip-101": {
			"a* a, ab* ab, ab* a, ab a*, ac ac*", "a* a, ab* ab, ab* ab, ab ab*, abc abc*",
			"b was acknowledged with acks=all and is lost: broker 2 truncated it",
		},
		"kip-279": {
			"a* a a, ab a ab, ab ac* ab, ab ac ab*, ab ac ab*, ab acd abd*", "a* a a, ab a ab, ab ac* ab, ab ac ab*, ab ab ab*, ab abd abd*",
			"offset 1 holds b on broker 3 but c on broker 2",
		},
		"unclean-election": {
			"a* a a, ab* ab a, ab ab a*, ac ac ac*", "a* a a, ab* ab a, ab ab a, abc* abc abc",
			"b was acknowledged with acks=all and is lost: broker 3 .* unclean election",
		},
		"kip-966": {
			"a* a a, a* a a, -* a a, -* - -", "a* a a, a* a a, - a a, a a* a",
			"a was acknowledged with acks=all and is lost: broker 1 lost power",
		},
	}
	for _, incident := range replicationIncidents {
		for _, safe := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/safe=%v", incident.Name, safe), func(t *testing.T) {
				s, want := start(t, incident.Name, safe), want[incident.Name]
				for _, e := range s.Recording.Events {
					t.Logf("%.0f %s", e.At, e.Text)
				}
				states := afterEachStep(s, summarize)
				if safe {
					assert.Equal(t, want.safe, strings.Join(states, ", "))
					assert.Empty(t, s.Violations())
					return
				}
				assert.Equal(t, want.unsafe, strings.Join(states, ", "))
				require.Len(t, s.Violations(), 1)
				assert.Regexp(t, want.violation, s.Violations()[0])
			})
		}
	}
}

func TestEveryIncidentIntroducesItsFix(t *testing.T) {
	for _, incident := range incidents {
		assert.Contains(t, incident.Fix, "fix", incident.Name)
	}
}

func TestFormerGuidesKeepTheirSteps(t *testing.T) {
	for link := range formerGuides {
		s, warning, err := openLink(link + "/step=2")
		require.NoError(t, err)
		assert.Empty(t, warning)
		assert.Equal(t, link+"/step=2", s.linkAt(s.opensAt))
	}
}
