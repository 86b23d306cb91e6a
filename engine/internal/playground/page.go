package playground

import (
	_ "embed"

	"logbook/engine/internal/animation"
)

var (
	//go:embed panel.html
	panelHTML string
	//go:embed app.js
	appScript string
	//go:embed worker.js
	workerScript string
)

// Page returns the playground as one HTML file, given Go's wasm_exec.js and the gzipped WebAssembly module.
func Page(runtime string, module []byte) string {
	constants := animation.Constant("scenarios", scenarios) + animation.Constant("workerSource", runtime+workerScript) + animation.Constant("packedModule", module)
	return animation.Page("Logbook playground", panelHTML, constants+appScript)
}
