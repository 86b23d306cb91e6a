package wire

// Rule is an ACL entry that allows or denies an operation.
type Rule struct {
	User      string `json:"user" doc:"a user's name, ANONYMOUS for a client that has not authenticated, * for all"`
	Host      string `json:"host,omitempty" doc:"client IP address; empty matches any"`
	Operation string `json:"operation" doc:"a Kafka ACL operation in snake case, such as all, read, write, describe or alter_configs"`
	Kind      string `json:"kind" doc:"topic, group, cluster or transactional_id"`
	Name      string `json:"name,omitempty" doc:"resource name or *; empty for the cluster"`
	Prefix    bool   `json:"prefix,omitempty" doc:"match name as a prefix"`
	Deny      bool   `json:"deny,omitempty" doc:"deny instead of allow; denials take precedence"`
}

// ListRulesReply lists the ACLs, sorted by resource.
type ListRulesReply struct {
	Rules []Rule `json:"rules"`
}

// ChangeRules adds and removes ACLs.
type ChangeRules struct {
	Add    []Rule `json:"add,omitempty"`
	Remove []Rule `json:"remove,omitempty"`
}

// Quota limits the produce and fetch rate of a user or client ID on each broker.
type Quota struct {
	User    *string `json:"user,omitempty" doc:"user name; empty is the default for users without a quota; null matches any"`
	Client  *string `json:"client,omitempty" doc:"client ID; empty and null as for user"`
	Produce int64   `json:"produce,omitempty" doc:"bytes per second; 0 is unlimited"`
	Consume int64   `json:"consume,omitempty" doc:"bytes per second; 0 is unlimited"`
}

// ListQuotasReply lists quotas.
type ListQuotasReply struct {
	Quotas []Quota `json:"quotas"`
}
