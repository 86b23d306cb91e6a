//go:build race

package race

// Slowdown is about how many times longer a program runs under the race detector.
const Slowdown = 10
