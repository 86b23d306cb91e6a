package playground

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/url"
	"strings"
)

const (
	linkVersion  = "v1"
	maxLinkBytes = 16 << 10
)

// Link returns a shareable URL fragment that replays the run. Its form is v1/SCENARIO/CONFIG/ACTIONS/CHECKSUM:
//
//   - CONFIG is "safe" for the configuration that prevents the scenario's failure, and "unsafe" otherwise.
//   - ACTIONS lists the user's actions, or is "guide" if the user only followed the scenario's built-in script.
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

func (s *Session) ruleName() string {
	if s.safe {
		return "safe"
	}
	return "unsafe"
}

// checksum returns a CRC-32 of the simulation's recorded cluster states and messages, to check that a shared link
// replays identically. It omits the event descriptions, so that rewording an error does not invalidate existing links.
func (s *Session) checksum() string {
	h := crc32.NewIEEE()
	_ = json.NewEncoder(h).Encode([]any{s.Recording.Frames, s.Recording.Messages}) // neither the encoding nor the write can fail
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
	parts := strings.Split(strings.TrimSpace(link), "/")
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
		s, err = Start(scenario.Name, safe)
	} else {
		s = newSession(scenario, safe)
		err = s.Play(strings.ReplaceAll(parts[3], ",", " "))
	}
	if err != nil {
		return nil, "", err
	}
	if s.checksum() != parts[4] {
		warning = "This replay differs from the run that was shared: the link was edited, or comes from another version of Logbook."
	}
	return s, warning, nil
}
