package playground

import (
	"encoding/json"
	"errors"
	"fmt"

	"logbook/engine/internal/animation"
)

// Server handles the requests of the playground's web page. The zero value is ready to use.
type Server struct {
	session                  *Session
	crashed                  bool // true after a broker panics; the simulation must then be rebuilt by replaying the user's actions
	frames, messages, events int  // the numbers of animation frames, messages and events already sent to the web page
}

type request struct {
	Op string `json:"op"` // the operation: "open", "advance", "act" or "export"
	// Text is the operation's argument. For "open", it is the link to a scenario or shared run. For "act", it is an action
	// such as "kill:1", or just "hold", "release" or "drop" if Message is set.
	Text    string  `json:"text"`
	At      float64 `json:"at"`      // the user's position on the timeline, in virtual milliseconds
	Message int     `json:"message"` // the ID of the in-flight message to hold, release or drop
}

type response struct {
	Error    string              `json:"error,omitempty"`
	Reset    bool                `json:"reset"` // true if the simulation was replaced, so the web page must discard the events it has received
	Added    animation.Recording `json:"added"`
	Scenario string              `json:"scenario"`
	Safe     bool                `json:"safe"`
	Guide    []Step              `json:"guide,omitempty"`
	Moves    int                 `json:"moves"`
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
		if out.Reset = s != before; out.Reset {
			v.frames, v.messages, v.events = 0, 0, 0
		}
		r := s.Recording
		out.Added = animation.Recording{Frames: r.Frames[v.frames:], Messages: r.Messages[v.messages:], Events: r.Events[v.events:], End: r.End}
		v.frames, v.messages, v.events = len(r.Frames), len(r.Messages), len(r.Events)
		out.Scenario, out.Safe, out.Guide, out.Moves = s.Scenario.Name, s.safe, s.guide, s.moves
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
		v.session, v.crashed = s, false
	case s == nil:
		return errors.New("no scenario is open; choose one from the playground's menu")
	case q.Op == "export":
		out.Link, out.Test = s.Link(), s.exportTest()
	case q.Op == "act":
		return v.act(q)
	case v.crashed:
		return errors.New("a broker has panicked; rewind or reset the run")
	case s.guide != nil: // a scripted scenario has already run to its end, so there is nothing to advance
	case q.Op == "advance":
		return s.advance(max(0, int(q.At)/tick*tick-s.now))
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
	if q.At < s.Recording.End || v.crashed || s.guide != nil {
		if s, err = s.branch(q.At); err != nil {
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
	v.session, v.crashed = s, false
	return nil
}
