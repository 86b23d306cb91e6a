// Package animation renders a cluster's history as an animation in a self-contained web page. Both the interactive
// playground and the replays of simulator runs use it.
package animation

import (
	"embed"
	"encoding/json"
	"html"
	"strings"
)

//go:embed page.html style.css [^.]*.js
var assets embed.FS

func asset(name string) string {
	data, err := assets.ReadFile(name)
	if err != nil {
		panic(err) // unreachable: callers name only embedded files
	}
	return string(data)
}

// Page returns an HTML page that contains the animation player. The script argument is JavaScript that supplies the
// data to animate, and panel is the HTML of any extra controls.
func Page(title, panel, script string) string {
	var player strings.Builder
	for _, name := range []string{"dom.js", "terms.js", "view.js", "group.js", "network.js", "inspector.js", "timeline.js"} {
		player.WriteString(asset(name))
	}
	return strings.NewReplacer(
		"{{title}}", html.EscapeString(title),
		"{{style}}", asset("style.css"),
		"{{panel}}", panel,
		"{{script}}", player.String()+script,
	).Replace(asset("page.html"))
}

// FilmPage returns an HTML page that plays a finished run as an animation. film is a Recording, or the compact encoding
// of a sim.Film.
func FilmPage(title string, film any) string {
	return Page(title, "", Constant("film", film)+asset("film.js"))
}

// Constant returns JavaScript that declares a constant with the given name and value. The result is safe inside an
// HTML script element, because json.Marshal escapes "<".
func Constant(name string, value any) string {
	data, err := json.Marshal(value)
	if err != nil {
		panic(err) // marshaling cannot fail, because callers pass only numbers and strings
	}
	return "const " + name + " = " + string(data) + ";\n"
}
