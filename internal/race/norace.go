//go:build !race

// Package race scales the time limits of graders when the race detector is on.
package race

// Slowdown is 1 without the race detector.
const Slowdown = 1
