package apicompat_test

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"logbook/engine/client"
	"logbook/engine/internal/broker/kafka"
	"logbook/engine/internal/devtools/apicompat"
	"logbook/engine/internal/release"
	"logbook/engine/metadata"
	"logbook/engine/record"
	"logbook/engine/server"
	"logbook/engine/server/servertest"
	"logbook/engine/stream"
	"logbook/engine/topic"
	"logbook/engine/web"
	"logbook/engine/wire"
	"logbook/internal/testcache"
)

func TestDocumentedSettings(t *testing.T) {
	var now []string
	for _, v := range server.Variables() {
		now = append(now, v.Name)
	}
	for _, s := range topic.AllSettings() {
		now = append(now, "topic "+s.Name)
	}
	for _, s := range metadata.GroupSettings() {
		now = append(now, "group "+s.Name)
	}
	for _, s := range metadata.BrokerSettings() {
		if s.Dynamic {
			now = append(now, "broker "+s.Name)
		}
	}
	apicompat.Check(t, "settings.txt", now, now)
}

func TestDocumentedKafkaRequests(t *testing.T) {
	var now []string
	for _, k := range kafka.Keys() {
		for version := k[1]; version <= k[2]; version++ {
			now = append(now, fmt.Sprintf("%s %d", kmsg.NameForKey(k[0]), version))
		}
	}
	apicompat.Check(t, "kafka-requests.txt", now, now)
}

// Every JSON field of every message in Logbook's own protocol keeps its path and type.
func TestDocumentedMessages(t *testing.T) {
	var now []string
	var walk func(path string, of reflect.Type, seen []reflect.Type)
	walk = func(path string, of reflect.Type, seen []reflect.Type) {
		for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice && of.Elem().Kind() != reflect.Uint8 {
			if of.Kind() == reflect.Slice {
				path += "[]"
			}
			of = of.Elem()
		}
		if of.Kind() != reflect.Struct || slices.Contains(seen, of) {
			now = append(now, path+" "+strings.NewReplacer("uint8", "byte").Replace(of.Kind().String()))
			return
		}
		for f := range of.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			switch {
			case name == "-":
			case f.Anonymous && name == "":
				walk(path, f.Type, append(seen, of))
			default:
				walk(path+"."+name, f.Type, append(seen, of))
			}
		}
	}
	for _, m := range wire.Messages {
		now = append(now, m.Type)
		walk(m.Type+" request ", reflect.TypeOf(m.Request), nil)
		if m.Reply != nil {
			walk(m.Type+" reply ", reflect.TypeOf(m.Reply), nil)
		}
	}
	walk("error ", reflect.TypeFor[wire.Error](), nil)
	apicompat.Check(t, "messages.txt", now, now)
}

// startBroker starts a broker with a topic and a group, and returns its HTTP base URL.
func startBroker(t *testing.T) string {
	s := server.DefaultSettings()
	w, err := servertest.Start(t.TempDir(), 1, nil)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, w.Close()) })
	c, err := client.Dial(client.Options{Brokers: w.Addresses()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	ctx := t.Context()
	flights, err := c.CreateTopic(ctx, "flights", 1, nil)
	require.NoError(t, err)
	_, err = flights.Append(ctx, record.Record{Key: []byte("DTW"), Value: []byte("delayed")})
	require.NoError(t, err)
	g, err := c.JoinGroup(ctx, "dashboards", stream.MemberOptions{Topics: []string{"flights"}})
	require.NoError(t, err)
	_, err = g.Fetch(ctx, 1)
	require.NoError(t, err)
	require.NoError(t, g.Commit(ctx))
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	srv := &http.Server{Handler: web.Handler(w.Server(1), s, s.NewLogger(io.Discard))}
	go func() { _ = srv.Serve(ln) }()
	t.Cleanup(func() { _ = srv.Close() })
	return "http://" + ln.Addr().String()
}

func get(t *testing.T, url string) string {
	res, err := http.Get(url)
	require.NoError(t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, res.StatusCode, "%s: %s", url, body)
	return string(body)
}

func TestDocumentedOverHTTP(t *testing.T) {
	base := startBroker(t)
	t.Run("metrics", func(t *testing.T) {
		var now []string
		for line := range strings.Lines(get(t, base+"/metrics")) {
			if name, ok := strings.CutPrefix(strings.TrimSpace(line), "# TYPE logbook_"); ok {
				now = append(now, "logbook_"+name)
			} else if strings.HasPrefix(line, "logbook_") {
				name, labels, _ := strings.Cut(strings.TrimSpace(line), "{")
				for label := range strings.SplitSeq(labels, ",") {
					if label, _, ok := strings.Cut(label, "="); ok {
						now = append(now, name+" "+label)
					}
				}
			}
		}
		documented := documentedMetrics(t)
		apicompat.Check(t, "metrics.txt", slices.Concat(now, documented), documented)
	})
	t.Run("pages", func(t *testing.T) {
		for _, path := range []string{"/", "/docs/", "/metrics", "/openapi.json", "/api/health", "/api/ready"} {
			get(t, base+path)
		}
	})
	t.Run("replies", func(t *testing.T) {
		var doc document
		require.NoError(t, json.Unmarshal([]byte(get(t, base+"/openapi.json")), &doc))
		fields := doc.fields(t)
		apicompat.Check(t, "http.txt", fields, fields)
	})
}

// documentedMetrics returns the names and labels in the manual's table. The table is generated from
// the code, so it also has the metrics that an idle broker does not serve.
func documentedMetrics(t *testing.T) (names []string) {
	page := readFile(t, filepath.Join(root, "docs/operations.md"))
	_, table, _ := strings.Cut(page, "<!-- generated: metrics -->")
	table, _, _ = strings.Cut(table, "<!-- end -->")

	row := regexp.MustCompile("(?m)^\\| `(\\w+)` \\|([^|]*)\\|")
	for _, cells := range row.FindAllStringSubmatch(table, -1) {
		names = append(names, cells[1])
		for _, label := range word.FindAllString(cells[2], -1) {
			names = append(names, cells[1]+" "+label)
		}
	}
	require.NotEmpty(t, names)
	return names
}

var word = regexp.MustCompile(`\w+`)

// document is the subset of an OpenAPI document that these tests use.
type document struct {
	Paths map[string]map[string]struct {
		Parameters []struct{ Name, In string }
		Responses  map[string]struct {
			Content map[string]struct{ Schema schema }
		}
	}
	Components struct{ Schemas map[string]schema }
}

type schema struct {
	Ref        string `json:"$ref"`
	Type       any
	Items      *schema
	Properties map[string]schema
}

func (d document) fields(t *testing.T) (out []string) {
	for path, operations := range d.Paths {
		for method, op := range operations {
			name := strings.ToUpper(method) + " " + path
			out = append(out, name)
			for _, p := range op.Parameters {
				out = append(out, name+" "+p.In+" "+p.Name)
			}
			for kind, c := range op.Responses["200"].Content {
				out = append(out, d.walk(name+" "+kind+" ", c.Schema, nil)...)
			}
		}
	}
	require.NotEmpty(t, out)
	return out
}

func (d document) walk(path string, s schema, seen []string) (out []string) {
	if s.Ref != "" {
		if slices.Contains(seen, s.Ref) {
			return nil
		}
		return d.walk(path, d.Components.Schemas[s.Ref[strings.LastIndex(s.Ref, "/")+1:]], append(seen, s.Ref))
	}
	if s.Items != nil {
		return d.walk(path+"[]", *s.Items, seen)
	}
	if len(s.Properties) == 0 {
		return []string{fmt.Sprint(path, " ", s.Type)}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		if name != "$schema" {
			out = append(out, d.walk(path+"."+name, s.Properties[name], seen)...)
		}
	}
	return out
}

// The Python client keeps its documented names and parameters.
func TestDocumentedPythonNames(t *testing.T) {
	testcache.DependOn("engine/sdk/python/src")
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("python3 is not installed")
	}
	cmd := exec.Command(python, "-c", `
import inspect, logbook_client
def shown(name, what):
    print(name)
    try:
        for p in inspect.signature(what).parameters.values():
            if p.name != "self":
                print(name, p.kind.name.lower(), p.name)
    except (TypeError, ValueError):
        pass
for name in logbook_client.__all__:
    what = getattr(logbook_client, name)
    shown(name, what)
    if not inspect.isclass(what):
        continue
    for field in getattr(what, "__annotations__", {}):
        if not field.startswith("_"):
            print(name + "." + field)
    for member, value in inspect.getmembers(what):
        if not member.startswith("_") and getattr(Exception, member, None) is not value:
            shown(name + "." + member, value)
`)
	cmd.Env = append(os.Environ(), "PYTHONPATH=../../../sdk/python/src", "PYTHONDONTWRITEBYTECODE=1")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	existing := strings.Split(strings.TrimSpace(string(out)), "\n")

	// A name is documented if all its parts are in the code of the pages that use the client. The
	// kinds of parameters and the classes of results are implied.
	shown := []string{"positional_or_keyword", "keyword_only", "Produced", "Record"}
	pages := find(t, "engine/sdk/python/README.md", "tutorials/[0-9]*/README.md")
	for _, path := range append(pages, manual(t)...) {
		if text := readFile(t, path); strings.Contains(text, "logbook_client") {
			code := slices.Concat(codeBlocks(text, "python"), codeBlocks(text, "go"), codeSpans(text))
			shown = append(shown, word.FindAllString(strings.Join(code, " "), -1)...)
		}
	}
	isHidden := func(part string) bool { return !slices.Contains(shown, part) }

	documented := slices.DeleteFunc(slices.Clone(existing), func(name string) bool {
		return slices.ContainsFunc(word.FindAllString(name, -1), isHidden)
	})
	apicompat.Check(t, "python.txt", existing, documented)
}

func TestVersionsAgree(t *testing.T) {
	python, err := os.ReadFile("../../../sdk/python/src/logbook_client/release.py")
	require.NoError(t, err)
	require.Contains(t, string(python), fmt.Sprintf("VERSION = %q", release.Version))
	changes, err := os.ReadFile("../../../../CHANGELOG.md")
	require.NoError(t, err)
	next, unreleased := strings.CutSuffix(release.Version, "-dev")
	if !unreleased {
		require.Contains(t, string(changes), "## "+release.Version+"\n")
		return
	}
	require.Contains(t, string(changes), "## Unreleased\n")
	require.NotContains(t, string(changes), "## "+next+"\n", "this version has been released; raise release.Version")
}
