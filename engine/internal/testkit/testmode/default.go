//go:build !exhaustive

package testmode

// Exhaustive reports whether the "exhaustive" build tag is set.
const Exhaustive = false
