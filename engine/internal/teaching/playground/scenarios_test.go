package playground

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/internal/teaching/animation"
)

func TestTour(t *testing.T) {
	s := start(t, scenarios[0].Name, false)
	assert.Equal(t, []string{"a* - - []", "a* a a []", "a* a a [a]", "a a a [a]", "a ab* ab [a b]"},
		afterEachStep(s, func(f animation.Frame) string { return fmt.Sprint(summarize(f), " ", f.Consumed) }))
	assert.Contains(t, eventTexts(s, "solved"), "survived")

	var messages []string
	for _, m := range s.Recording.ClientMessages {
		messages = append(messages, fmt.Sprintf("%s %d %s: %s", m.Client, m.Broker, m.Class, m.Text))
	}
	assert.ElementsMatch(t, []string{
		"producer 1 produce: a", "producer 1 ack: ack a", "consumer 1 read: a", "producer 2 produce: b", "producer 2 ack: ack b", "consumer 2 read: b",
	}, messages)
}

func TestEachScenarioLeadsToTheNext(t *testing.T) {
	for i, s := range scenarios[1:] {
		assert.Equal(t, s.Name, scenarios[i].Next)
	}
	assert.Empty(t, scenarios[len(scenarios)-1].Next)
}

func TestTextsFitAPhone(t *testing.T) {
	for _, s := range scenarios {
		assert.LessOrEqual(t, len(s.Title), 40, s.Title)
		assert.LessOrEqual(t, len(s.Summary), 150, s.Summary)
		assert.LessOrEqual(t, len(s.Fix), 150, s.Fix)
		assert.LessOrEqual(t, max(len(s.Unsafe.Label), len(s.Safe.Label)), 30, s.Name)
		for _, step := range s.steps {
			assert.LessOrEqual(t, max(len(step.Text), len(step.safeText)), 130, step.Text)
		}
	}
}
