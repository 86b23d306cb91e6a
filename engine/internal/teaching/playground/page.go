package playground

import (
	"embed"
	"html"
	"strings"

	"logbook/engine/internal/teaching/animation"
)

//go:embed panel.html panel.css engine.js share.js tools.js app.js worker.js
var assets embed.FS

// concatAssets returns the contents of the named files, one after the other.
func concatAssets(names ...string) (text string) {
	for _, name := range names {
		data, err := assets.ReadFile(name)
		if err != nil {
			panic(err) // unreachable: callers name only embedded files
		}
		text += string(data)
	}
	return text
}

// Page returns the playground as one HTML file, given Go's wasm_exec.js, the gzipped WebAssembly
// module, and the licences of the code in it.
func Page(runtime string, module []byte, licences string) string {
	panel := "<style>\n" + concatAssets("panel.css") + "</style>\n" + concatAssets("panel.html")
	panel = strings.Replace(panel, "{{licences}}", html.EscapeString(licences), 1)

	constants := animation.Constant("scenarios", scenarios) + animation.Constant("workerSource", runtime+concatAssets("worker.js")) +
		animation.Constant("packedModule", module)
	return animation.Page("Logbook playground", panel, constants+concatAssets("engine.js", "share.js", "tools.js", "app.js"))
}
