package playground

import (
	"encoding/json"
	"errors"
	"fmt"

	"logbook/engine/internal/teaching/animation"
)

// Server handles the requests of the playground's web page. The zero value is ready to use.
type Server struct {
	session *Session
	crashed bool // true after a broker panics; the simulation must then be rebuilt by replaying the user's actions

	// beforeSwitch is the run under the other rule, until the user makes a move. Switching back restores it, including any
	// moves that could not be replayed.
	beforeSwitch *Session
	sent         struct{ frames, messages, clientMessages, events int } // how much of the recording the web page has
}

type request struct {
	Op string `json:"op"` // the operation: "open", "advance", "act", "switch", "link" or "export"
	// Text is the operation's argument. For "open", it is the link to a scenario or shared run. For "act", it is an action
	// such as "kill:1", or just "hold", "release" or "drop" if Message is set.
	Text    string   `json:"text"`
	At      *float64 `json:"at"`      // the user's position on the timeline, in virtual milliseconds
	Message int      `json:"message"` // the ID of the in-flight message to hold, release or drop
	Safe    bool     `json:"safe"`    // the rule to switch to
}

// at returns the user's position on the timeline, or 0 if the request has none.
func (q request) at() float64 {
	if q.At == nil {
		return 0
	}
	return *q.At
}

type response struct {
	Error    string              `json:"error,omitempty"`
	Reset    bool                `json:"reset"` // true if the simulation was replaced, so the web page must discard the events it has received
	Added    animation.Recording `json:"added"`
	Scenario string              `json:"scenario"`
	Safe     bool                `json:"safe"`
	Guide    []Step              `json:"guide,omitempty"`
	Moves    int                 `json:"moves"`
	MovedAt  []float64           `json:"movedAt,omitempty"` // in a challenge, the time of each move
	At       *float64            `json:"at,omitempty"`      // after "open" and "switch", the position on the timeline to show
	Notice   string              `json:"notice,omitempty"`  // information for the user that is not an error
	Link     string              `json:"link,omitempty"`
	Test     string              `json:"test,omitempty"`
}

// Handle takes a JSON request and returns a JSON response.
func (v *Server) Handle(text string) string {
	var out response
	before := v.session
	if err := v.dispatch(text, &out); err != nil {
		out.Error = err.Error()
	}
	if s := v.session; s != nil {
		r, sent := s.Recording, &v.sent
		if out.Reset = s != before; out.Reset {
			sent.frames, sent.messages, sent.clientMessages, sent.events = 0, 0, 0, 0
		}
		out.Added = animation.Recording{
			Frames: r.Frames[sent.frames:], Messages: r.Messages[sent.messages:], ClientMessages: r.ClientMessages[sent.clientMessages:],
			Events: r.Events[sent.events:], End: r.End,
		}
		sent.frames, sent.messages, sent.clientMessages, sent.events = len(r.Frames), len(r.Messages), len(r.ClientMessages), len(r.Events)
		out.Scenario, out.Safe, out.Guide, out.Moves = s.Scenario.Name, s.safe, s.guide, s.moves
		for _, a := range s.actions {
			if a.verb != "wait" && s.Scenario.Moves > 0 {
				out.MovedAt = append(out.MovedAt, float64(a.at)+actionTimeShift)
			}
		}
	}
	data, _ := json.Marshal(out) // cannot fail on finite numbers and strings
	return string(data)
}

func (v *Server) dispatch(text string, out *response) (err error) {
	defer func() {
		if p := recover(); p != nil {
			v.crashed, err = true, fmt.Errorf("a broker panicked (%v); rewind or reset the run", p)
		}
	}()
	var q request
	if err := json.Unmarshal([]byte(text), &q); err != nil {
		return err
	}
	switch s := v.session; {
	case q.Op == "open":
		if s, out.Error, err = openLink(q.Text); err != nil {
			return fmt.Errorf("cannot open this link: %w", err)
		}
		v.session, v.beforeSwitch, v.crashed, out.At = s, nil, false, &s.opensAt
	case s == nil:
		return errors.New("no scenario is open; choose one from the playground's menu")
	case q.Op == "link":
		out.Link = v.link(q)
	case q.Op == "export":
		return v.export(q, out)
	case q.Op == "switch":
		return v.switchRule(q, out)
	case q.Op == "act":
		return v.act(q)
	case v.crashed:
		return errors.New("a broker has panicked; rewind or reset the run")
	case s.guide != nil: // a scripted scenario has already run to its end, so there is nothing to advance
	case q.Op == "advance":
		return s.advance(max(0, int(q.at())/tick*tick-s.now))
	default:
		return fmt.Errorf("unknown operation %q in the playground request", q.Op)
	}
	return nil
}

// act applies a user's action to the simulation. If the user has rewound the timeline, act first rebuilds the
// simulation up to that time and discards the later history. An invalid action changes nothing.
func (v *Server) act(q request) (err error) {
	s := v.session
	// Replay the run up to the selected time if the user has rewound the timeline, a broker has panicked, or the
	// scenario's script was playing.
	if q.at() < s.Recording.End || v.crashed || s.guide != nil {
		if s, err = s.branch(q.at()); err != nil {
			return err
		}
	}
	if q.Message != 0 {
		if q.Text, err = s.messageAction(q.Text, q.Message); err != nil {
			return err
		}
	}
	if err := s.Play(q.Text); err != nil {
		return err
	}
	v.session, v.beforeSwitch, v.crashed = s, nil, false
	return nil
}

func (v *Server) link(q request) string {
	if q.At == nil {
		return v.session.Link()
	}
	return v.session.linkAt(*q.At)
}

// export returns the link to the run, and a test that ends at the user's position. The test of a
// script that has not been started has all its steps.
func (v *Server) export(q request, out *response) (err error) {
	s := v.session
	if q.At != nil && *q.At < s.Recording.End && (s.guide == nil || *q.At > 0) {
		if s, err = s.branch(*q.At); err != nil {
			return err
		}
	}
	out.Link, out.Test = v.link(q), s.exportTest()
	return nil
}

// switchRule replaces the run by the same run under the requested rule, and keeps the user's step or time.
func (v *Server) switchRule(q request, out *response) (err error) {
	from, to := v.session, v.beforeSwitch
	switch {
	case from.Scenario.Safe.Label == "":
		return fmt.Errorf("scenario %s has only one rule", from.Scenario.Name)
	case from.safe == q.Safe:
		out.At = new(min(q.at(), from.Recording.End))
		return nil
	case to == nil:
		if to, out.Notice, err = from.underOtherRule(); err != nil {
			return err
		}
	case to.guide == nil:
		out.Notice = to.describeReplay()
	}
	at := to.Recording.End
	if from.guide != nil {
		at = to.endOfStep(from.stepAt(q.at()))
	} else if q.at() < from.Recording.End {
		at = min(at, q.at())
	}
	v.beforeSwitch = from
	if v.crashed {
		v.beforeSwitch = nil
	}
	v.session, v.crashed, out.At = to, false, &at
	return nil
}
