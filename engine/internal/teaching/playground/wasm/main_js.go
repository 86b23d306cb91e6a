// Command wasm is the playground's WebAssembly module. It exposes playground.Server to worker.js.
package main

import (
	"runtime/debug"
	"syscall/js"

	"logbook/engine/internal/teaching/playground"
)

func main() {
	debug.SetGCPercent(400) // collect garbage less often: the heap is small, and in WebAssembly the GC blocks the only thread
	var server playground.Server
	js.Global().Set("handleRequest", js.FuncOf(func(_ js.Value, args []js.Value) any { return server.Handle(args[0].String()) }))
	select {}
}
