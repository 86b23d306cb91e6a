package film

import (
	"logbook/engine/internal/animation"
	"logbook/engine/internal/playground"
	"logbook/engine/lab"
)

// Playground shows the interactive cluster playground in a notebook cell. scenario is a name from docs/playground.md,
// such as "sandbox" or "kip-101"; an unknown name panics.
//
// The notebook stores only a static picture and a script that loads the page that "make playground" builds.
func Playground(scenario string) {
	markup, text, err := playground.Embed(scenario)
	lab.Check(err)
	lab.ShowHTML(markup, text)
}

// showScript runs a script of playground actions on a simulated cluster with three brokers and one partition, and
// shows the run as an animation.
func showScript(title, script string) {
	s := lab.Must(playground.Start("sandbox", false))
	if err := s.Play(script); err != nil {
		panic(err)
	}
	showPage(title, animation.FilmPage(title, s.Recording), recordingText(title, s.Recording))
}

// SlowFollower shows broker 3 delaying a write, then dropping out of the ISR when it stops responding, and rejoining.
func SlowFollower() {
	showScript("A slow follower",
		"produce:0:all wait:200 slow:3 produce:0:all wait:300 isolate:3 produce:0:all wait:1500 fast:3 reconnect:3 wait:1000")
}

// Failover shows the leader, broker 1, dying and returning as a follower.
func Failover() {
	showScript("A failover", "produce:0:all wait:200 kill:1 wait:1500 produce:0:all wait:200 start:1 wait:1000")
}

// OldLeaderReturns shows an isolated leader, broker 1, acknowledging a record with acks=1 and truncating it when the network heals.
func OldLeaderReturns() {
	showScript("The old leader returns", "produce:0:all wait:200 isolate:1 produce:1:1 wait:1500 produce:0:all wait:200 reconnect:1 wait:1000")
}
