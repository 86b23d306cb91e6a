package main

import (
	"slices"
	"strings"

	"logbook/internal/spelling"
)

// closestName returns the name most similar to typed, or "" if none is close.
func closestName(typed string, names []string) string {
	best, maxDistance := "", 1+len(typed)/5
	for _, n := range names {
		if d := spelling.Distance(strings.ToLower(typed), strings.ToLower(n)); d <= maxDistance &&
			(best == "" || d < maxDistance || commonPrefixLen(typed, n) > commonPrefixLen(typed, best)) {
			best, maxDistance = n, d
		}
	}
	if best != "" {
		return best
	}
	for _, n := range names { // fall back to a prefix match in either direction
		if len(typed) > 2 && (strings.HasPrefix(n, typed) || strings.HasPrefix(typed, n)) && len(n) > len(best) {
			best = n
		}
	}
	return best
}

func commonPrefixLen(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// isPlainMisspelling reports whether typed is name, or differs from it by one slip. Another first
// letter, or a replaced letter in a short name, often makes another word, as in get and set.
func isPlainMisspelling(typed, name string) bool {
	if spelling.Distance(typed, name) > 1 {
		return false
	}

	a, b := []byte(typed), []byte(name)
	slices.Sort(a)
	slices.Sort(b)
	if slices.Equal(a, b) {
		return true // at most two letters are swapped
	}

	const shortName = 5
	return commonPrefixLen(typed, name) > 0 && (len(typed) != len(name) || len(name) > shortName)
}
