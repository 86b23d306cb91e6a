package group

import "strings"

// Redact returns a member id in a form that is safe to show, with half of its random suffix removed. The full id must
// stay secret, because any client that knows it can remove the member from the group.
func Redact(id string) string {
	suffix := id[strings.LastIndexByte(id, '-')+1:]
	return id[:len(id)-len(suffix)/2] + "…"
}
