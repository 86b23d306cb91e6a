package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"logbook/engine/client"
	"logbook/engine/metadata"
	"logbook/engine/service"
	"logbook/engine/wire"
)

func userCommand(o *globalFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use: "user", Short: "List users, set their passwords and delete them",
		Long: `Brokers store SCRAM-SHA-256 and SCRAM-SHA-512 credentials, never the password itself. If
LOGBOOK_AUTHENTICATE=true or LOGBOOK_TOKEN is set, clients must authenticate as a user or with the
token. Every user has full access unless LOGBOOK_SUPER_USERS is set; see logbook access.`,
	}
	list := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the users", Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.withClient(func(c *client.Client) error {
				users, err := c.Users(cmd.Context())
				if err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), users, func(w io.Writer) {
					fmt.Fprintln(w, "USER\tMECHANISMS")
					for _, u := range users {
						fmt.Fprintf(w, "%s\t%s\n", u.Name, strings.Join(u.Mechanisms, ", "))
					}
				})
			})
		},
	}
	var mechanisms []string
	set := &cobra.Command{
		Use: "set NAME", Short: "Create a user or change a password, read from standard input", Args: checkArgs(cobra.ExactArgs(1)),
		SuggestFor: []string{"add", "create", "password", "passwd"},
		Example:    "  logbook user set alice < password-file",
		RunE: func(cmd *cobra.Command, a []string) error {
			q := wire.SetPassword{Name: normalizeUser(a[0])}
			for _, m := range mechanisms {
				q.Mechanisms = append(q.Mechanisms, strings.ToUpper(m))
			}
			if q.Name == "*" {
				return usageError{errors.New("the user name * is reserved for ACL wildcards")}
			}
			var err error
			if q.Password, err = readPassword(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr()); err != nil {
				return unfinishedError{err, "no password was set"}
			}
			return o.withClient(func(c *client.Client) error {
				// Ask first, because the caller may be about to replace its own password.
				note, err := oldPasswordNote(cmd.Context(), c, q)
				if err != nil {
					return err
				}

				if err := c.SetPassword(cmd.Context(), q); err != nil {
					return err
				}
				if note != "" {
					fmt.Fprintln(cmd.ErrOrStderr(), "note:", note)
				}
				return o.print(cmd.OutOrStdout(), map[string]any{"user": q.Name}, func(w io.Writer) { fmt.Fprintf(w, "password set for %s\n", q.Name) })
			})
		},
	}
	set.Flags().StringSliceVar(&mechanisms, "mechanism", nil, "SCRAM-SHA-256, SCRAM-SHA-512 (default both)")
	remove := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Args: checkArgs(cobra.ExactArgs(1)),
		Short: "Delete a user and end its connections; its ACLs remain",
		RunE: func(cmd *cobra.Command, a []string) error {
			return o.withClient(func(c *client.Client) error {
				name := normalizeUser(a[0])
				if users, err := c.Users(cmd.Context()); err == nil && slices.ContainsFunc(users, func(u wire.User) bool { return u.Name == a[0] }) {
					name = a[0] // prefer an exact match over the normalized name
				}
				if err := c.DeleteUser(cmd.Context(), name); err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), map[string]any{"user": name}, func(w io.Writer) { fmt.Fprintf(w, "deleted %s\n", name) })
			})
		},
	}
	cmd.AddCommand(list, set, remove)
	return asParent(cmd)
}

// oldPasswordNote returns a note if q leaves the user's old password in place for some mechanism,
// and "" if it does not.
func oldPasswordNote(ctx context.Context, c *client.Client, q wire.SetPassword) (string, error) {
	var others []string
	for _, m := range metadata.Mechanisms {
		if len(q.Mechanisms) > 0 && !slices.Contains(q.Mechanisms, string(m)) {
			others = append(others, string(m))
		}
	}
	if len(others) == 0 {
		return "", nil
	}

	const advice = "to replace it, run the command again without --mechanism"
	users, err := c.Users(ctx)
	if hasCode(err, wire.Unauthorized) { // ACLs can allow a change and deny the list
		return fmt.Sprintf("cannot list the users to see whether %q keeps an old password for %s; %s",
			q.Name, strings.Join(others, ", "), advice), nil
	}
	if err != nil {
		return "", err
	}

	var kept []string
	for _, u := range users {
		for _, m := range u.Mechanisms {
			if u.Name == q.Name && slices.Contains(others, m) {
				kept = append(kept, m)
			}
		}
	}
	if len(kept) == 0 {
		return "", nil
	}
	return fmt.Sprintf("user %q keeps its old password for %s, which PLAIN also accepts; %s",
		q.Name, strings.Join(kept, ", "), advice), nil
}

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
	if err != nil || name == "" || name == "*" || name == service.Anonymous || slices.ContainsFunc(users, func(u wire.User) bool { return u.Name == name }) {
		return
	}
	names := []string{service.Anonymous} // the principal of unauthenticated clients
	for _, u := range users {
		names = append(names, u.Name)
	}
	meant := ""
	if near := closestName(name, names); near != "" {
		meant = fmt.Sprintf(" (did you mean %s?)", near)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "note: user %q does not exist%s; %s will apply once it is created\n", name, meant, what)
}

// maxPassword is the maximum password length in bytes.
const maxPassword = 4096

// readPassword reads one line, without echo if in is a terminal.
func readPassword(ctx context.Context, in io.Reader, prompt io.Writer) (string, error) {
	var line string
	if isTerminal(in) {
		data, err := promptPassword(ctx, int(in.(*os.File).Fd()), prompt)
		if err != nil {
			return "", err
		}
		line = string(data)
	} else {
		var err error
		r := bufio.NewReader(transform.NewReader(io.LimitReader(in, 2*maxPassword), utf.BOMOverride(transform.Nop)))
		line, err = interruptibly(ctx, func() (string, error) { return r.ReadString('\n') })
		if err != nil && err != io.EOF {
			return "", err
		}
		// Reject input with a second line. Check only the bytes already buffered, because another read could block.
		if more, _ := r.Peek(r.Buffered()); len(bytes.TrimSpace(more)) > 0 {
			return "", usageError{errors.New("the password must be a single line")}
		}
		if text := strings.TrimRight(line, "\r\n"); strings.TrimSpace(text) != text {
			fmt.Fprintln(prompt, "note: the surrounding whitespace is part of the password")
		}
	}
	switch line = strings.TrimRight(line, "\r\n"); {
	case line == "":
		return "", usageError{errors.New("there is no password on standard input")}
	case len(line) > maxPassword:
		return "", usageError{fmt.Errorf("the password has more than %d bytes", maxPassword)}
	case !utf8.ValidString(line):
		return "", usageError{errors.New("the password is not UTF-8; save the file as UTF-8")}
	case strings.ContainsFunc(line, func(r rune) bool { return unicode.IsControl(r) && r != '\t' }):
		return "", usageError{errors.New("the password contains a control character")}
	}
	return line, nil
}

// promptPassword reads a line from a terminal. It turns echo back on even if ctx ends first.
func promptPassword(ctx context.Context, fd int, prompt io.Writer) ([]byte, error) {
	state, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}
	defer func() { _ = term.Restore(fd, state) }() // fails only if the terminal is gone

	fmt.Fprint(prompt, "password: ")
	return interruptibly(ctx, func() ([]byte, error) {
		defer fmt.Fprintln(prompt)
		return term.ReadPassword(fd)
	})
}
