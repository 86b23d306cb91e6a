package docgen_test

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/failure"
	"logbook/engine/internal/broker/kafka"
	"logbook/engine/internal/devtools/docgen"
	"logbook/engine/metadata"
	"logbook/engine/server"
	"logbook/engine/topic"
	"logbook/engine/web"
)

func code(s string) string {
	if s == "" {
		return ""
	}
	return "`" + s + "`"
}

// variableSections groups the broker settings by purpose. A setting belongs to the first section that matches its name.
var variableSections = []struct{ title, pattern string }{
	{"Security", "TOKEN|AUTHENTICATE|SUPER_USERS|RULES|TLS|WEB"},
	{"Listeners", "HOST|PORT|ADVERTISE|CONNECTIONS"},
	{"Cluster and replication", "BROKER_ID|PEERS|CONTROLLER|ROLES|RACK|ACKS|IN_SYNC|HEALTH|TIMEOUT|CATCH_UP"},
	{"Storage, topics and groups", "DATA|DEFAULTS|AUTO_CREATE|PARTITIONS|RETENTION|MAINTAIN|REBALANCE"},
	{"Process and logging", ""},
}

func TestManualVariables(t *testing.T) {
	var text strings.Builder
	listed := map[string]bool{}
	for _, section := range variableSections {
		var rows [][]string
		for _, v := range server.Variables() {
			if !listed[v.Name] && regexp.MustCompile(section.pattern).MatchString(v.Name) {
				require.NotEmpty(t, v.Doc, v.Name)
				listed[v.Name] = true
				rows = append(rows, []string{code(v.Name), v.Doc, v.Want, code(v.Default)})
			}
		}
		fmt.Fprintf(&text, "### %s\n\n%s\n", section.title, docgen.Table([]string{"variable", "description", "values", "default"}, rows))
	}
	docgen.Block(t, "settings.md", "variables", text.String())
}

func TestManualSettings(t *testing.T) {
	const inert = "without effect"
	var inertTopic, inertBroker []string
	brokerDocs := map[string]string{}
	for _, s := range metadata.BrokerSettings() {
		if s.Dynamic && strings.Contains(s.Doc, inert) {
			inertBroker = append(inertBroker, code(s.Name))
		} else if s.Dynamic {
			brokerDocs[s.Name] = s.Doc
		}
	}
	var topics, groups, brokers [][]string
	for _, s := range topic.AllSettings() {
		if strings.Contains(s.Doc, inert) {
			inertTopic = append(inertTopic, code(s.Name))
			continue
		}
		if brokerDocs[s.Broker] == "" {
			s.Broker = ""
		}
		delete(brokerDocs, s.Broker)
		topics = append(topics, []string{code(s.Name), s.Doc, s.Want, code(s.Default), code(s.Broker)})
	}
	for _, s := range metadata.GroupSettings() {
		groups = append(groups, []string{code(s.Name), s.Doc, code(s.Value())})
	}
	for _, name := range slices.Sorted(maps.Keys(brokerDocs)) {
		brokers = append(brokers, []string{code(name), brokerDocs[name]})
	}
	docgen.Block(t, "settings.md", "topics", docgen.Table([]string{"setting", "description", "values", "default", "broker default"}, topics))
	docgen.Block(t, "settings.md", "groups", docgen.Table([]string{"setting", "description", "default"}, groups))
	docgen.Block(t, "settings.md", "brokers", docgen.Table([]string{"setting", "description"}, brokers))
	docgen.Block(t, "settings.md", "inert", "**Topic:** "+strings.Join(inertTopic, ", ")+".\n\n**Broker:** "+strings.Join(inertBroker, ", ")+".")
}

// asKafka converts franz-go's request and error names to the ones in Kafka's documentation.
var asKafka = strings.NewReplacer("AlterPartitionAssignments", "AlterPartitionReassignments", "SASL", "Sasl", "ACLs", "Acls", "SCRAM", "Scram",
	"ProducerID", "ProducerId", "NOT_LEADER_FOR_PARTITION", "NOT_LEADER_OR_FOLLOWER")

func TestManualKafkaRequests(t *testing.T) {
	var rows [][]string
	for _, k := range kafka.Keys() {
		rows = append(rows, []string{asKafka.Replace(kmsg.NameForKey(k[0])), fmt.Sprintf("%d–%d", k[1], k[2])})
	}
	const page = "../engine/internal/broker/kafka/README.md"
	docgen.Block(t, page, "requests", docgen.Table([]string{"request", "versions"}, rows))
}

func TestManualMetrics(t *testing.T) {
	var rows [][]string
	for _, d := range web.Metrics() {
		// Parse the metric's name, help text and labels from Desc.String, because prometheus.Desc has no exported fields.
		m := regexp.MustCompile(`fqName: "(.*?)", help: "([^"]*)"(?:, unit: "[^"]*")?, constLabels: \{.*?\}, variableLabels: \{(.*?)\}`).
			FindStringSubmatch(d.String())
		require.NotNil(t, m, d.String())
		rows = append(rows, []string{code(m[1]), strings.ReplaceAll(m[3], ",", ", "), m[2]})
	}
	require.IsType(t, &prometheus.Desc{}, web.Metrics()[0])
	docgen.Block(t, "operations.md", "metrics", docgen.Table([]string{"metric", "labels", "description"}, rows))
}

// The route table is generated from the broker's OpenAPI document.
func TestManualRoutes(t *testing.T) {
	b, err := server.Open(server.Config{ID: 1, Data: t.TempDir()})
	require.NoError(t, err)
	defer b.Close()
	reply := httptest.NewRecorder()
	web.Handler(b, server.DefaultSettings(), slog.New(slog.DiscardHandler)).ServeHTTP(reply,
		httptest.NewRequest(http.MethodGet, "http://localhost/openapi.json", nil))
	var document struct {
		Paths map[string]map[string]struct{ Summary string }
	}
	require.NoError(t, json.Unmarshal(reply.Body.Bytes(), &document))
	var rows [][]string
	for _, path := range slices.Sorted(maps.Keys(document.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(document.Paths[path])) {
			rows = append(rows, []string{code(strings.ToUpper(method) + " " + path), document.Paths[path][method].Summary})
		}
	}
	require.Greater(t, len(rows), 15)
	docgen.Block(t, "page.md", "routes", docgen.Table([]string{"route", "description"}, rows))
}

// The error table is generated from the constants and comments in package failure.
func TestManualErrors(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "../../../failure/failure.go", nil, parser.ParseComments)
	require.NoError(t, err)
	var rows [][]string
	ast.Inspect(file, func(n ast.Node) bool {
		v, ok := n.(*ast.ValueSpec)
		if !ok || len(v.Values) == 0 {
			return true
		}
		value, ok := v.Values[0].(*ast.BasicLit)
		if ident, typed := v.Type.(*ast.Ident); !ok || !typed || ident.Name != "Code" {
			return true
		}
		name, err := strconv.Unquote(value.Value)
		require.NoError(t, err)
		again := ""
		if failure.Code(name).Retriable() {
			again = "yes"
		}
		rows = append(rows, []string{code(name), code(asKafka.Replace(kafka.ErrorName(failure.Code(name)))), again, strings.TrimSpace(v.Comment.Text())})
		return true
	})
	require.Greater(t, len(rows), 15)
	docgen.Block(t, "errors.md", "codes", docgen.Table([]string{"code", "Kafka error", "retriable", "meaning and resolution"}, rows))
}

// heading returns the anchor that GitHub generates for a heading.
func heading(s string) string {
	s = regexp.MustCompile(`[^\p{L}\p{N} _-]`).ReplaceAllString(strings.ToLower(strings.TrimSpace(s)), "")
	return strings.ReplaceAll(s, " ", "-")
}

func anchors(t *testing.T, page string) map[string]bool {
	data, err := os.ReadFile(page)
	require.NoError(t, err)
	out := map[string]bool{"": true}
	for line := range strings.Lines(string(data)) {
		if _, text, ok := strings.Cut(line, " "); ok && strings.Trim(strings.Fields(line + " x")[0], "#") == "" {
			out[heading(text)] = true
		}
	}
	return out
}

// Every link in the manual and the lessons resolves, and the manual's index links to every page.
func TestManualLinks(t *testing.T) {
	root := filepath.Dir(docgen.Dir())
	glob := func(pattern string) []string {
		names, err := fs.Glob(os.DirFS(root), pattern)
		require.NoError(t, err)
		for i, name := range names {
			names[i] = filepath.Join(root, name)
		}
		return names
	}
	pages, others := glob("docs/[^.]*.md"), glob("tutorials/*/README.md")
	index := filepath.Join(docgen.Dir(), "README.md")
	reached := map[string]bool{index: true}
	for _, name := range []string{
		"README.md", "CHANGELOG.md", "engine/README.md", "engine/sim/README.md",
		"tutorials/README.md", "tutorials/STYLE.md", "tutorials/glossary.md",
	} {
		others = append(others, filepath.Join(root, name))
	}

	headings := map[string]map[string]bool{}
	codeSpan := regexp.MustCompile("(?ms)^```.*?^```|`[^`\n]*`")
	for _, page := range append(others, pages...) {
		data, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(`\]\(([^)\s]+)\)`).FindAllStringSubmatch(codeSpan.ReplaceAllString(string(data), ""), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			to, anchor, _ := strings.Cut(m[1], "#")
			target := filepath.Join(filepath.Dir(page), to)
			if to == "" {
				target = page
			}
			_, err := os.Stat(target)
			if !assert.NoError(t, err, "%s links to %s", page, m[1]) {
				continue
			}
			if strings.HasSuffix(target, ".md") {
				if headings[target] == nil {
					headings[target] = anchors(t, target)
				}
				assert.True(t, headings[target][anchor], "%s links to %s, which has no such heading", page, m[1])
			}
			if page == index {
				reached[target] = true
			}
		}
	}
	for _, page := range pages {
		assert.True(t, reached[page], "docs/README.md does not link to %s", page)
	}
}
