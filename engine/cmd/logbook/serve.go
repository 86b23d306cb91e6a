package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"slices"

	"github.com/spf13/cobra"

	"logbook/engine/server"
	"logbook/engine/web"
)

func serveCommand() *cobra.Command {
	var kafka string
	cmd := &cobra.Command{
		Use:        "serve",
		SuggestFor: []string{"start", "run", "server"},
		Short:      "Run a broker, standalone or as part of a cluster",
		Long: `Serve runs a broker until it is interrupted. Each setting is both a flag and an environment
variable, such as --broker-id and LOGBOOK_BROKER_ID. The flag takes precedence. A boolean flag
without a value means true.

With --kafka-properties it serves an Apache Kafka data directory in place, using log.dirs, listeners,
node.id and the topic defaults from server.properties. Kafka can take the directory back later, with
its current topics and committed offsets. Logbook keeps its own state beside it, in a directory with
the suffix .logbook.

If the file enables TLS, SASL, client certificates or ACLs, you must set Logbook's equivalents, and
create users and ACLs with logbook user and logbook access. Only a single combined broker and
controller can be served in place. For other clusters, use logbook copy.`,
		Example: `  logbook serve
  logbook serve --kafka-properties server.properties
  logbook serve --broker-id 2 --data data-2 --port 8002 --broker-port 9402 --kafka-port 9093 \
    --peers 1=127.0.0.1:9401,2=127.0.0.1:9402,3=127.0.0.1:9403`,
		Args: checkArgs(cobra.NoArgs),
	}
	for _, v := range server.Variables() {
		if slices.Contains([]string{"token", "tls-ca", "tls-cert", "tls-key"}, flagName(v.Name)) {
			continue // skip the settings that are already defined as global flags
		}
		cmd.Flags().String(flagName(v.Name), v.Default, fmt.Sprintf("%s (%s: %s)", v.Doc, v.Name, v.Want))
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := loadSettings(cmd.Flags())
		if err != nil {
			return usageError{err}
		}
		if os.Getenv("GOGC") == "" {
			boundGarbage(garbageLimit)
		}
		if os.Getenv("GOMEMLIMIT") == "" {
			debug.SetMemoryLimit(memoryLimit)
		}
		logger := s.NewLogger(cmd.ErrOrStderr())
		logProfile(cmd.Context(), logger)
		for _, name := range securitySettings {
			if v, ok := os.LookupEnv(name); ok && v == "" {
				logger.Warn("a security setting is empty and is treated as unset", "setting", name)
			}
		}
		for _, note := range repeatedFlagNotes(cmd) {
			logger.Warn(note)
		}
		for _, v := range server.Variables() {
			if f := cmd.Flags().Lookup(flagName(v.Name)); f != nil && f.Changed && f.Value.String() == "" &&
				(v.Default != "" || slices.Contains(securitySettings, v.Name)) {
				logger.Warn("a flag is empty and is treated as unset; is a shell variable missing?", "flag", "--"+f.Name)
			}
		}
		for name, value := range map[string]string{"LOGBOOK_TOKEN": s.Token, "LOGBOOK_PEER_TOKEN": s.PeerToken} {
			if placeholder.MatchString(value) {
				logger.Warn("a secret looks like a placeholder; replace it with a random value", "setting", name)
			}
		}
		if kafka != "" {
			return serveKafka(cmd.Context(), kafka, s, cmd.Flags(), logger)
		}
		return web.Run(cmd.Context(), s, logger)
	}
	cmd.Flags().StringVar(&kafka, "kafka-properties", "", "serve the Apache Kafka data directory described by this server.properties file")
	return withRules(cmd, rules{
		untilStopped: true,
		nonEmpty:     []string{"kafka-properties"},
		conflicts: []flagRule{
			{"", []string{"broker", "user", "timeout"}, "it is for commands that connect to a broker"},
			{"", []string{"json"}, "use --log-format json for JSON logs"},
			{"", []string{"tls"}, "use --tls-cert and --tls-key to enable TLS on a broker"},
		},
	})
}

// placeholder matches example values such as <your-token>, %TOKEN%, {{ token }} and change-me-please.
var placeholder = regexp.MustCompile(
	`(?i)^(<.*>|%\w+%|\{\{.*\}\}|(change|replace)[-_ ]?(me|this|with)\b.*|changeme.*|(your|my)[-_ ](secret|token|password)\b.*)$`)
