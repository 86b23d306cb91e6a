// Command build compiles the playground into one self-contained HTML file. Run it from the root of the project.
package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"logbook/engine/internal/teaching/playground"
	"logbook/internal/licences"
)

const program = "./engine/internal/teaching/playground/wasm"

func main() {
	out := flag.String("o", "playground.html", "the file to write")
	flag.Parse()
	if err := build(*out); err != nil {
		fmt.Fprintln(os.Stderr, "playground:", err)
		os.Exit(1)
	}
}

func build(out string) error {
	env := append(os.Environ(), "GOOS=js", "GOARCH=wasm", "CGO_ENABLED=0")
	notices, err := collectLicences(env)
	if err != nil {
		return err
	}

	module, err := compileModule(env)
	if err != nil {
		return err
	}
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return fmt.Errorf("running \"go env GOROOT\": %w", err)
	}
	runtime, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "lib", "wasm", "wasm_exec.js"))
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(module)
	if err := errors.Join(err, w.Close()); err != nil {
		return err
	}
	page := playground.Page(string(runtime), packed.Bytes(), notices)
	// Write a temporary file and rename it, so that readers never see a partly written page.
	if err := os.WriteFile(out+".tmp", []byte(page), 0o644); err != nil {
		return err
	}
	if err := os.Rename(out+".tmp", out); err != nil {
		return err
	}
	fmt.Printf("wrote %s (%.1f MB); open it in a browser\n", out, float64(len(page))/1e6)
	return nil
}

func collectLicences(env []string) (string, error) {
	own, err := os.ReadFile("LICENSE")
	if err != nil {
		return "", err
	}
	linked, err := licences.Collect(context.Background(), env, program)
	if err != nil {
		return "", err
	}
	return licences.Section("Logbook", own) + linked, nil
}

func compileModule(env []string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "playground")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	file := filepath.Join(dir, "playground.wasm")
	cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s", "-o", file, program)
	cmd.Env = env
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("compiling the WebAssembly module: %w", err)
	}
	return os.ReadFile(file)
}
