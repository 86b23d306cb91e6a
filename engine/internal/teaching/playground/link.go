package playground

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"logbook/engine/internal/teaching/animation"
)

const (
	linkVersion  = "v1"
	maxLinkBytes = 16 << 10
)

// Link returns a shareable URL fragment that replays the run. Its form is v1/SCENARIO/CONFIG/ACTIONS/CHECKSUM:
//
//   - CONFIG is "safe" for the configuration that prevents the scenario's failure, and "unsafe" otherwise.
//   - ACTIONS lists the user's actions, or is "guide" if the user only followed the scenario's built-in script.
//
// A link may end in a position on the timeline; see linkAt.
func (s *Session) Link() string {
	actions := []string{"guide"}
	if s.guide == nil {
		actions = nil
		for _, a := range s.actions {
			actions = append(actions, a.String())
		}
	}
	return strings.Join([]string{linkVersion, s.Scenario.Name, s.ruleName(), strings.Join(actions, ","), s.checksum()}, "/")
}

// linkAt returns a link that opens the run at the given time. It ends in "/step=N" for a step of the scenario's script,
// or in "/at=MILLISECONDS" for a run that the user has rewound.
func (s *Session) linkAt(at float64) string {
	switch {
	case s.guide != nil && at > 0:
		return fmt.Sprintf("%s/step=%d", s.Link(), s.stepAt(at))
	case s.guide == nil && at < s.Recording.End:
		return fmt.Sprintf("%s/at=%g", s.Link(), math.Floor(max(at, 0)/actionTimeShift)*actionTimeShift)
	}
	return s.Link()
}

// stepAt returns how many steps of the scenario's script have begun at the given time.
func (s *Session) stepAt(at float64) (step int) {
	for step < len(s.guide) && s.endOfStep(step) < at {
		step++
	}
	return step
}

// endOfStep returns the time at which a step ends. Steps count from 1.
func (s *Session) endOfStep(step int) float64 {
	if step == 0 {
		return 0
	}
	return s.guide[step-1].End
}

// parsePosition returns the time that the end of a link asks for, such as "step=2". Without a position, a script opens
// at its start, and any other run at its end.
func (s *Session) parsePosition(position string) (float64, error) {
	name, value, _ := strings.Cut(position, "=")
	switch {
	case position == "" && s.guide != nil:
		return 0, nil
	case position == "":
		return s.Recording.End, nil
	case name == "step":
		if step, err := strconv.Atoi(value); err == nil && 0 <= step && step <= len(s.guide) {
			return s.endOfStep(step), nil
		}
		return 0, fmt.Errorf("there is no step %.20q in this run, which has %d", value, len(s.guide))
	case name == "at":
		if at, err := strconv.ParseFloat(value, 64); err == nil && at >= 0 {
			return min(at, s.Recording.End), nil
		}
	}
	return 0, fmt.Errorf("%.40q is not a position; a link may end in step=N or at=MILLISECONDS", position)
}

func (s *Session) ruleName() string {
	if s.safe {
		return "safe"
	}
	return "unsafe"
}

// checksum returns a CRC-32 of the simulation's recorded cluster states and messages, to check that a shared link
// replays identically. It omits the events, the client messages and the frames' explanations, which all follow from the
// rest, so that changing them does not invalidate existing links.
func (s *Session) checksum() string {
	var frames []animation.Frame
	for _, f := range s.Recording.Frames {
		f.Controller, f.Stall, f.Verdict, f.Writes = nil, nil, nil, slices.Clone(f.Writes)
		for i := range f.Writes {
			f.Writes[i].Error = ""
		}
		f.Brokers = slices.Clone(f.Brokers)
		for i := range f.Brokers {
			f.Brokers[i].Problem, f.Brokers[i].Wiped = "", false
		}
		frames = appendIfChanged(frames, f)
	}
	h := crc32.NewIEEE()
	_ = json.NewEncoder(h).Encode([]any{frames, s.Recording.Messages}) // neither the encoding nor the write can fail
	return fmt.Sprintf("%08x", h.Sum32())
}

// openLink replays the run encoded in a shared URL fragment, and warns if the result differs from the original. A
// fragment that only names a scenario, such as "kip-101/safe", starts that scenario.
func openLink(link string) (s *Session, warning string, err error) {
	if len(link) > maxLinkBytes {
		return nil, "", fmt.Errorf("the link is %d bytes long, and the limit is %d", len(link), maxLinkBytes)
	}
	if link, err = url.PathUnescape(link); err != nil {
		return nil, "", err
	}
	// A link that is copied from a sentence often has some of its punctuation.
	link = strings.TrimFunc(link, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	parts, position := strings.Split(link, "/"), ""
	if last := len(parts) - 1; last > 0 && strings.Contains(parts[last], "=") {
		parts, position = parts[:last], parts[last]
	}
	if s, warning, err = replayLink(parts); err != nil {
		return nil, "", err
	}
	if s.opensAt, err = s.parsePosition(position); err != nil {
		return nil, "", err
	}
	return s, warning, nil
}

func replayLink(parts []string) (s *Session, warning string, err error) {
	isRule := func(name string) bool { return name == "safe" || name == "unsafe" }
	switch {
	case len(parts) == 1 || len(parts) == 2 && isRule(parts[1]):
		s, err = Start(parts[0], parts[len(parts)-1] == "safe")
		return s, "", err
	case parts[0] != linkVersion:
		return nil, "", fmt.Errorf("the link has format version %.20q, but this playground supports only %s", parts[0], linkVersion)
	case len(parts) != 5 || !isRule(parts[2]) || len(parts[4]) != 8:
		return nil, "", errors.New("the link is incomplete or malformed; check that all of it was copied")
	}
	scenario, err := findScenario(parts[1])
	if err != nil {
		return nil, "", err
	}
	if safe := parts[2] == "safe"; parts[3] == "guide" {
		s, err = playGuide(cmp.Or(formerGuides[strings.Join(parts, "/")], scenario), safe)
	} else {
		s = newSession(scenario, safe)
		err = s.Play(strings.ReplaceAll(parts[3], ",", " "))
	}
	if err != nil {
		return nil, "", err
	}
	if s.checksum() != parts[4] && !slices.Contains(retimedGuides, strings.Join(parts, "/")) {
		warning = "This replay differs from the run that was shared: the link was edited, or comes from another version of Logbook."
	}
	return s, warning, nil
}
