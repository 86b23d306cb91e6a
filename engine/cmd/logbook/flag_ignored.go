package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"logbook/engine/opener"
)

// ignoredFlagNotes returns a warning for each flag that was given but has no effect. These are not errors, because
// scripts and shell aliases often pass the same flags to every command.
func (o *globalFlags) ignoredFlagNotes(cmd *cobra.Command) (notes []string) {
	ignore := func(why string, flags ...string) {
		for _, name := range flags {
			if isFlagGiven(cmd, name) {
				notes = append(notes, fmt.Sprintf("--%s is ignored: %s", name, why))
			}
		}
	}

	switch rulesOf(cmd).connects {
	case toNothing:
		ignore("this command does not connect to a broker", append([]string{"broker", "timeout"}, credentialFlags...)...)
	case toArguments:
		ignore("this command takes its addresses as arguments", "broker")
	case toAnyLog:
		switch o.targetKind() {
		case opener.Directory:
			ignore("--broker names a local directory", credentialFlags...)
		case opener.Kafka:
			ignore("the kafka:// address overrides it", o.overriddenByAddress()...)
		}
	}

	for _, r := range rulesOf(cmd).ignores {
		if r.appliesTo(cmd) {
			ignore(r.why, r.others...)
		}
	}
	return notes
}

// overriddenByAddress returns the names of the credential and TLS flags whose values the kafka:// address also sets.
func (o *globalFlags) overriddenByAddress() (flags []string) {
	u, err := (&globalFlags{brokers: o.brokers}).kafkaURL()
	if err != nil {
		return nil // ignore an invalid address here; it is reported when the command connects
	}
	_, hasPassword := u.User.Password()
	q := u.Query()
	noTLS := q.Get("tls") == "false"
	overridden := map[string]bool{
		"user": u.User.Username() != "", "token": hasPassword,
		"tls": noTLS, "tls-ca": noTLS || q.Has("ca"), "tls-cert": noTLS || q.Has("cert"), "tls-key": noTLS || q.Has("key"),
	}
	for _, name := range credentialFlags {
		if overridden[name] {
			flags = append(flags, name)
		}
	}
	return flags
}
