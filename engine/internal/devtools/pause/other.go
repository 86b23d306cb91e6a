//go:build !linux

// Command pause runs a program and stops it at random. It works only on Linux.
package main

import "log"

func main() {
	log.Fatal("pause: only Linux is supported, because child processes are found through /proc")
}
