package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/internal/broker/access"
	"logbook/engine/wire"
)

// normalizeUser strips whitespace, quotes and Kafka's "User:" prefix from a user name.
func normalizeUser(s string) string {
	const kafkas = "user:"
	s = strings.TrimSpace(s)
	if n := len(s); n > 2 && s[0] == s[n-1] && (s[0] == '\'' || s[0] == '"') {
		s = strings.TrimSpace(s[1 : n-1])
	}
	if hasPrefixFold(s, kafkas) {
		s = strings.TrimSpace(s[len(kafkas):])
	}
	return s
}

// checkSingleUser rejects a name that looks like a list of users, because a rule or quota for it would match none of
// them.
func checkSingleUser(name string, known []string) error {
	if slices.Contains(known, name) {
		return nil
	}
	var names []string
	for _, part := range strings.FieldsFunc(name, func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) }) {
		names = append(names, normalizeUser(part))
	}
	if len(names) > 1 && slices.ContainsFunc(names, func(n string) bool { return slices.Contains(known, n) }) {
		return usageError{fmt.Errorf("%q lists several users; run the command once for each: %s", name, strings.Join(names, ", then "))}
	}
	return nil
}

// listUserNames returns the existing user names, or nil if they cannot be listed.
func listUserNames(ctx context.Context, c *client.Client) (names []string) {
	users, _ := c.Users(ctx)
	for _, u := range users {
		names = append(names, u.Name)
	}
	return names
}

// certificateSubject matches the start of a distinguished name, such as CN=alice,O=Acme.
var certificateSubject = regexp.MustCompile(`^[A-Za-z0-9.]+=`)

// warnUnknownUser prints a note if the user does not exist. That is not an error, since the user may be created later.
func warnUnknownUser(cmd *cobra.Command, c *client.Client, name, what string) {
	if certificateSubject.MatchString(name) {
		return // a client with that certificate needs no user
	}

	users, err := c.Users(cmd.Context())
	if err != nil || name == "" || name == "*" || name == access.Anonymous || slices.ContainsFunc(users, func(u wire.User) bool { return u.Name == name }) {
		return
	}
	names := []string{access.Anonymous} // the principal of unauthenticated clients
	for _, u := range users {
		names = append(names, u.Name)
	}
	meant := ""
	if near := closestName(name, names); near != "" {
		meant = fmt.Sprintf(" (did you mean %s?)", near)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "note: user %q does not exist%s; %s will apply once it is created\n", name, meant, what)
}
