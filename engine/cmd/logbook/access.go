package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"logbook/engine/client"
	"logbook/engine/metadata"
	"logbook/engine/topic"
	"logbook/engine/wire"
)

func accessCommand(o *globalFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use: "access", Short: "Manage access control lists (ACLs)", SuggestFor: []string{"acl", "acls", "permissions"},
		Long: `ACLs are enforced when LOGBOOK_SUPER_USERS is set. Super users have full access, and everyone else
needs a rule that allows the operation on the topic, group or cluster. Deny rules override allow
rules. These are Kafka ACLs, so kafka-acls.sh can manage them too.`,
	}
	cmd.AddCommand(listRulesCommand(o),
		ruleCommand(o, "allow", "Add a rule that allows an operation", addRule, "grant", "add"),
		ruleCommand(o, "deny", "Add a rule that denies an operation", addRule),
		ruleCommand(o, "remove", "Remove the matching allow and deny rules", removeRules, "revoke"))
	return withRules(asParent(cmd), rules{})
}

func listRulesCommand(o *globalFlags) *cobra.Command {
	return withRules(&cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the ACL rules", Args: checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.withClient(func(c *client.Client) error {
				rules, err := c.Rules(cmd.Context())
				if err != nil {
					return err
				}
				return o.print(cmd.OutOrStdout(), rules, func(w io.Writer) {
					fmt.Fprintln(w, "PRINCIPAL\tPERMISSION\tOPERATION\tRESOURCE\tHOST")
					for _, r := range rules {
						fmt.Fprintln(w, formatRule(r))
					}
				})
			})
		},
	}, rules{})
}

// ruleArgs is an ACL rule parsed from the command line. It also keeps the original spelling of the user and the host.
type ruleArgs struct {
	wire.Rule
	typedUser, typedHost string
}

// ruleAction changes the ACLs and returns the change that it made.
type ruleAction func(*cobra.Command, *globalFlags, ruleArgs) (wire.ChangeRules, error)

// ruleCommand builds one of the subcommands "access allow", "access deny" and "access remove".
func ruleCommand(o *globalFlags, verb, short string, apply ruleAction, suggestFor ...string) *cobra.Command {
	var host string
	cmd := &cobra.Command{
		Use: verb + " USER OPERATION RESOURCE", Short: short, Args: checkArgs(cobra.ExactArgs(3)), SuggestFor: suggestFor,
		Example: fmt.Sprintf(`  logbook access %[1]s alice read topic:orders
  logbook access %[1]s '*' write 'topic:audit-*'
  logbook access %[1]s operator alter cluster`, verb),
		RunE: func(cmd *cobra.Command, a []string) error {
			r, err := parseRule(a[0], a[1], a[2])
			if err != nil {
				return err
			}
			host = strings.TrimSpace(host)
			r.Host, r.Deny = host, verb == "deny"
			if network, ok := metadata.ParseHost(host); ok { // one spelling lets "remove" find the rule
				r.Host = network.String()
				if network.IsSingleIP() {
					r.Host = network.Addr().String()
				}
			}
			change, err := apply(cmd, o, ruleArgs{r, a[0], host})
			if err != nil {
				return err
			}
			return o.print(cmd.OutOrStdout(), change, func(w io.Writer) { printRuleChange(w, change) })
		},
	}
	cmd.Flags().StringVar(&host, "host", "", "limit the rule to this client IP address, or to a network such as 10.0.0.0/8")
	return withRules(cmd, rules{
		deletes:     verb == "remove",
		onInterrupt: requestAdvice,
		nonEmpty:    []string{"host"}, // an empty host matches every host
	})
}

func addRule(cmd *cobra.Command, o *globalFlags, r ruleArgs) (wire.ChangeRules, error) {
	change := wire.ChangeRules{Add: []wire.Rule{r.Rule}}
	if err := checkRule(r.Rule); err != nil {
		return change, err
	}
	if _, ok := metadata.ParseHost(r.Host); !ok && r.Host != "" {
		return change, usageError{fmt.Errorf("--host %q is not an IP address or a network such as 10.0.0.0/8; "+
			"ACLs do not resolve host names", r.Host)}
	}
	return change, o.withClient(func(c *client.Client) error {
		// Make one request up front to report connection and permission errors, because listUserNames below ignores them.
		if _, err := c.Rules(cmd.Context()); err != nil {
			return err
		}
		if err := checkSingleUser(r.User, listUserNames(cmd.Context(), c)); err != nil {
			return err
		}
		if err := c.ChangeRules(cmd.Context(), change); err != nil {
			return err
		}
		warnUnknownUser(cmd, c, r.User, "the rule")
		warnUnknownTopic(cmd, c, r.Rule)
		return nil
	})
}

func removeRules(cmd *cobra.Command, o *globalFlags, r ruleArgs) (change wire.ChangeRules, err error) {
	err = o.withClient(func(c *client.Client) error {
		rules, err := c.Rules(cmd.Context())
		if err != nil {
			return err
		}
		if change.Remove = matchRules(rules, r); len(change.Remove) == 0 {
			return errors.New(`no matching rule; run "logbook access list" to see the existing ACL rules`)
		}
		return c.ChangeRules(cmd.Context(), change)
	})
	return change, err
}

// matchRules returns the allow and deny rules that match r. Without a host, rules for every host match.
func matchRules(rules []wire.Rule, r ruleArgs) (matches []wire.Rule) {
	want := r.Rule
	// Other tools may store a rule's user and host without normalizing them. If a stored rule spells them exactly as
	// given on the command line, search for that spelling.
	for _, rule := range rules {
		if rule.User == r.typedUser {
			want.User = r.typedUser
		}
		if rule.Host == r.typedHost {
			want.Host = r.typedHost
		}
	}
	for _, rule := range rules {
		want.Deny = rule.Deny
		if r.typedHost == "" {
			want.Host = rule.Host
		}
		if rule == want {
			matches = append(matches, rule)
		}
	}
	return matches
}

func printRuleChange(w io.Writer, change wire.ChangeRules) {
	for _, r := range change.Add {
		fmt.Fprintln(w, strings.ReplaceAll(formatRule(r), "\t", " "))
	}
	for _, r := range change.Remove {
		fmt.Fprintln(w, "removed:", strings.ReplaceAll(formatRule(r), "\t", " "))
	}
}

// parseRule builds an ACL rule. The resource has the form topic:orders, topic:audit-*, topic:* or cluster.
func parseRule(who, operation, resource string) (wire.Rule, error) {
	kind, name, named := strings.Cut(resource, ":")
	kind, name = strings.ToLower(strings.TrimSpace(kind)), strings.TrimSpace(name)
	r := wire.Rule{User: normalizeUser(who), Operation: strings.ReplaceAll(strings.ToLower(operation), "-", "_"), Kind: kind, Name: name}
	// Ignore separators when comparing operation names, so that Kafka spellings such as DescribeConfigs match.
	alike := strings.NewReplacer("_", "", "-", "", " ", "")
	for _, o := range metadata.Operations {
		if strings.EqualFold(alike.Replace(string(o)), alike.Replace(operation)) {
			r.Operation = string(o)
		}
	}
	for _, k := range metadata.ResourceKinds {
		if strings.EqualFold(alike.Replace(string(k)), alike.Replace(kind)) {
			kind, r.Kind = string(k), string(k)
		}
	}
	if kind == string(metadata.ClusterResource) && name == metadata.ClusterName {
		named, r.Name = false, ""
	}
	if kind != string(metadata.ClusterResource) && (!named || name == "") || kind == string(metadata.ClusterResource) && named {
		return r, usageError{fmt.Errorf("invalid resource %q; use topic:NAME, group:NAME, topic:PREFIX* or cluster", resource)}
	}
	if beginning, ok := strings.CutSuffix(name, "*"); ok && beginning != "" {
		r.Name, r.Prefix = beginning, true
	}
	return r, nil
}

// checkRule rejects a rule that could never match.
func checkRule(r wire.Rule) error {
	switch {
	case strings.Contains(r.User, "*") && r.User != "*":
		return usageError{fmt.Errorf("invalid user %q: partial wildcards are not supported; * alone means all users", r.User)}
	case r.Name == "*":
		return nil
	case strings.Contains(r.Name, "*"):
		return usageError{fmt.Errorf("invalid resource %s:%s: * is allowed only at the end", r.Kind, r.Name)}
	case r.Kind == string(metadata.TopicResource):
		if err := topic.CheckName("topic", r.Name); err != nil {
			return usageError{fmt.Errorf("%w; an ACL rule applies to one topic (topic:NAME) or to a name prefix (topic:PREFIX*)", err)}
		}
	}
	return nil
}

// warnUnknownTopic prints a note if the rule names a topic that does not exist.
func warnUnknownTopic(cmd *cobra.Command, c *client.Client, r wire.Rule) {
	m, err := c.Metadata(cmd.Context())
	if err != nil || r.Kind != string(metadata.TopicResource) || r.Prefix || r.Name == "*" {
		return
	}
	var names []string
	for _, t := range m.Topics {
		if t.Name == r.Name {
			return
		}
		names = append(names, t.Name)
	}
	meant := ""
	if near := closestName(r.Name, names); near != "" {
		meant = fmt.Sprintf(" (did you mean %s?)", near)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "note: topic %q does not exist%s; the rule will apply once it is created\n", r.Name, meant)
}

func formatRule(r wire.Rule) string {
	may, resource := "may", r.Kind
	if r.Deny {
		may = "may not"
	}
	if r.Name != "" {
		resource += ":" + r.Name
	}
	if r.Prefix {
		resource += "*"
	}
	return strings.Join([]string{r.User, may, strings.ReplaceAll(r.Operation, "_", " "), resource, cmp.Or(r.Host, "everywhere")}, "\t")
}
