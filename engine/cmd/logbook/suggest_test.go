package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A mistyped command or flag gets a suggestion.
func TestDidYouMean(t *testing.T) {
	for typed, want := range map[string]string{
		"topicss":                            "did you mean logbook topic?",
		"topic create t --set a=1 --set a=2": "conflicting values",
		"cluster vote gve 4":                 "did you mean logbook cluster vote give?",
		"topic alter t --set a=1 --unset a":  "both name the setting a",
		"tail t":                             "did you mean logbook consume?",
		"ls":                                 "did you mean logbook topic list?",
		"create t":                           "did you mean logbook topic create?",
		"topic creat t":                      "did you mean logbook topic create?",
		"group describ g":                    "did you mean logbook group describe?",
		"consume t --partitons 1":            "did you mean --partition?",
		"consume t -X a=b":                   "see --help",
		"consume t --bootstrap-server h:1":   "; use --broker",
		"consume t --max-messages 1":         "; use --count",
		"group reset g --offset 1":           "; use --to",
		"topic create t --replicas 1":        "; use --replication",
		"group describe --group g":           "pass the name as an argument: logbook group describe NAME",
		"send t":                             "did you mean logbook produce?",
		"lag g":                              "did you mean logbook group describe?",
		"acl list":                           "did you mean logbook access?",
		"start":                              "did you mean logbook serve?",
		"user add x":                         "did you mean logbook user set?",
		"user set x --password y":            "read from standard input",
		"quota delete --user x":              "did you mean logbook quota set?",
		"consume t/0 t/1":                    "\"t/0\" names a partition",
		"consume t -o s@1700000000":          "write s@1700000000000",
		"verify data":                        "did you mean logbook repair?",
		"consme t -n 5":                      "did you mean logbook consume?",
		"topic creat t --partitions 3":       "did you mean logbook topic create?",
		"cluster stauts":                     "did you mean logbook cluster status?",
		"health --port 8000":                 "LOGBOOK_PORT",
		"topic list --output json":           "; use --json",
		"consume t --tail 3":                 "; use --last",
		"topic create t --retention 7d":      "; use --set",
		"serve --retention 7d":               "; use --retention-age",
		"serve --debug":                      "; use --log-level",
		"produce t --message hello":          "read from files or standard input",
		"topic config t":                     "did you mean logbook topic alter?",
		"consume t -f %s":                    "--format",
		"consume t --format %x":              "unknown token %x",
		"consume t -o yesterday":             "90m",
		"consume t --group g -o 5":           "logbook group reset",
		"user list -b kafka://h:9092":        "LOGBOOK_BROKER_PORT",
		"topic list -b localhost:notone":     "is not host:port",
	} {
		root := rootCommand()
		root.SetArgs(strings.Fields(typed))
		err := root.ExecuteContext(t.Context())
		assert.ErrorContains(t, err, want, typed)
		code, _ := classifyError(err)
		assert.Equal(t, exitUsage, code, typed)
	}
}

func TestSuggestions(t *testing.T) {
	names := []string{"topic", "produce", "consume", "group", "status"}
	for typed, want := range map[string]string{"topics": "topic", "prodcue": "produce", "consumer": "consume", "stat": "status", "xyz": "", "": ""} {
		assert.Equal(t, want, closestName(typed, names), typed)
	}
}
