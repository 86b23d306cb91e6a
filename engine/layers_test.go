package engine_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/testcache"
)

// unlisted covers the packages that are missing from layers.go. It maps each one to the highest
// layer that it may import.
var unlisted = map[string]string{
	"commitlog/logtest":                  "commitlog",
	"consumer/offsettest":                "consumer",
	"controller/controllertest":          "controller",
	"deploy/packages":                    "",
	"examples":                           "",
	"group/grouptest":                    "sim",
	"internal/broker/systemd":            "",
	"internal/devtools/apicompat":        "cmd/logbook",
	"internal/devtools/brokerbench":      "kafkaclient",
	"internal/devtools/chaos":            "cmd/logbook",
	"internal/devtools/docgen":           "",
	"internal/devtools/mutate":           "",
	"internal/devtools/pause":            "",
	"internal/migrate/legacydata":        "controller",
	"internal/release":                   "",
	"internal/teaching/playground/build": "internal/teaching/playground",
	"internal/testkit/datacompat":        "stream",
	"internal/testkit/picturetest":       "",
	"internal/testkit/pipenet":           "",
	"internal/testkit/testmode":          "",
	"internal/testkit/testnet":           "internal/stall",
	"internal/testkit/transcript":        "",
	"internal/testkit/txntest":           "stream",
	"kafkatest":                          "server",
	"record/recordtest":                  "record",
	"server/servertest":                  "server",
	"streamtest":                         "stream",
	"topic/topictest":                    "topic",
}

// mayUseModules lists the packages that may use more than the standard library.
var mayUseModules = []string{
	"check", "cmd/logbook", "controller/quorum", "examples", "group/grouptest",
	"internal/broker/kafka", "internal/clients/bench", "internal/clients/clusterurl",
	"internal/clients/descriptor", "internal/clients/fileimport", "internal/clients/query",
	"internal/devtools/brokerbench", "internal/devtools/chaos", "internal/figure",
	"internal/migrate/takeover",
	"internal/teaching/playground", "internal/testkit/transcript", "kafkaclient", "kafkatest",
	"lab", "lab/film", "lab/measure", "lab/stage", "record/compression",
	"schema", "sim", "streamtest", "web", "workbench",
}

// layers reads the engine's packages from the list in layers.go, from the bottom up. The root
// package is "".
func layers(t *testing.T) []string {
	data, err := os.ReadFile("layers.go")
	require.NoError(t, err)
	var out []string
	for line := range strings.Lines(string(data)) {
		rest, ok := strings.CutPrefix(line, "//\t")
		if !ok {
			continue
		}
		if name := strings.Fields(rest)[0]; name == "(this" {
			out = append(out, "")
		} else {
			out = append(out, name)
		}
	}
	require.Greater(t, len(out), 20)
	return out
}

const root = "logbook/engine/"

type goPackage struct {
	ImportPath, Name, Doc string
	Imports               []string
}

func enginePackages(t *testing.T) []goPackage {
	testcache.DependOn("engine")
	out, err := exec.Command("go", "list", "-json=ImportPath,Name,Doc,Imports", "./...").Output()
	require.NoError(t, err)
	var packages []goPackage
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p goPackage
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return packages
		} else {
			require.NoError(t, err)
		}
		packages = append(packages, p)
	}
}

func TestImportsPointUpTheList(t *testing.T) {
	list := layers(t)
	place := func(name string) int {
		if beside, ok := unlisted[name]; ok && beside != "" {
			return slices.Index(list, beside)
		} else if ok {
			return 0
		}
		return slices.Index(list, name)
	}
	for _, p := range enginePackages(t) {
		name := strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, strings.TrimSuffix(root, "/")), "/")
		at := place(name)
		require.GreaterOrEqual(t, at, 0, "%s is missing from layers.go", name)
		_, beside := unlisted[name]
		for _, imported := range p.Imports {
			if above, ok := strings.CutPrefix(imported+"/", root); ok {
				above = strings.TrimSuffix(above, "/")
				if beside {
					assert.LessOrEqual(t, place(above), at, "%s imports %s", name, above)
				} else {
					assert.Less(t, place(above), at, "%s imports %s", name, above)
				}
				if !strings.HasPrefix(name, "lab/") {
					assert.NotEqual(t, "lab", above, "%s imports lab, which is for lessons", name)
				}
			} else if !slices.Contains(mayUseModules, name) &&
				!strings.HasPrefix(imported, "logbook/internal/") {
				assert.NotContains(t, strings.Split(imported, "/")[0], ".", "%s imports %s", name, imported)
			}
		}
	}
}

// Some packages must not depend on certain others, even indirectly. Most of these rules keep binaries small.
func TestForbiddenDependencies(t *testing.T) {
	testcache.DependOn("engine", "internal")
	for name, heavy := range map[string][]string{
		"client":      {"vfs", "commitlog", "replica", "node", "service"},
		"stream":      {"vfs", "commitlog"},
		"kafkaclient": {"vfs", "commitlog", "service"},
		"opener":      {"server", "internal/broker/kafka", "controller/quorum"},
		"cmd/logbook": {"lab/stage", "internal/teaching/playground"}, // keep the teaching code that reproduces old Kafka bugs out of the binary
		"record":      {"topic", "vfs"},
		"workbench":   {"schema"}, // keep the Avro and Protobuf libraries out of notebook cells
		"web":         {"schema"},
	} {
		out, err := exec.Command("go", "list", "-deps", "./"+name).Output()
		require.NoError(t, err)
		linked := strings.Split(string(out), "\n")
		for _, h := range heavy {
			assert.NotContains(t, linked, root+h, "%s links %s", name, h)
		}
		assert.NotContains(t, string(out), "logbook/tutorials/", "%s links lessons", name)
	}
}

// usersOf maps each group below internal/ to what may import it: other groups, and directories at
// the top of the engine. The root package is "".
var usersOf = map[string][]string{
	"internal/storage": {
		"", "cluster", "cmd", "commitlog", "consumer", "controller", "metadata", "node", "service",
		"sim", "vfs", "internal/migrate",
	},
	"internal/broker": {
		"", "cmd", "controller", "kafkatest", "lab", "metadata", "mirror", "node", "server",
		"service", "sim", "web", "internal/migrate", "internal/teaching", "internal/testkit",
	},
	"internal/clients": {
		"", "check", "client", "cmd", "kafkaclient", "mirror", "opener", "schema", "sim", "stream",
		"web", "workbench",
	},
	"internal/migrate":  {"cluster", "cmd", "foreign", "service"},
	"internal/teaching": {"lab", "sim"},
	"internal/testkit":  {"cmd", "kafkatest", "server", "internal/devtools"},
	"internal/devtools": {},
}

// homeOf returns the group of a package, or else its directory at the top of the engine. That is
// "internal" for the packages that the groups share.
func homeOf(importPath string) string {
	name := strings.TrimPrefix(importPath+"/", root)
	for group := range usersOf {
		if strings.HasPrefix(name, group+"/") {
			return group
		}
	}
	top, _, _ := strings.Cut(name, "/")
	return top
}

func TestInternalGroupsKeepTheirUsers(t *testing.T) {
	importers := map[string]map[string]bool{} // of each shared package, by home
	for _, p := range enginePackages(t) {
		from := homeOf(p.ImportPath)
		for _, imported := range p.Imports {
			to := homeOf(imported)
			if users, isGroup := usersOf[to]; isGroup && to != from {
				assert.Contains(t, users, from, "%s imports %s", p.ImportPath, imported)
			}

			if strings.HasPrefix(imported, root) && to == "internal" {
				if importers[imported] == nil {
					importers[imported] = map[string]bool{}
				}
				importers[imported][from] = true
			}
		}
	}

	for shared, homes := range importers {
		assert.Greater(t, len(homes), 1, "only %v uses %s; move it there", homes, shared)
	}
}

// groups maps the sections of README.md to the tag that their packages' doc comments must contain.
var groups = map[string]string{"Public API": "(public API)", "Teaching API": "(teaching API)"}

var packageLink = regexp.MustCompile(`\[[^\]]+\]\(([a-z/]+)\)`)

// Each package's doc comment marks it as public API or teaching API, and README.md agrees.
func TestPackagesSayTheirGroup(t *testing.T) {
	data, err := os.ReadFile("README.md")
	require.NoError(t, err)
	said := map[string]string{}
	for section := range strings.SplitSeq(string(data), "\n## ") {
		heading, text, _ := strings.Cut(section, "\n")
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, "|") && groups[heading] != "" {
				for _, m := range packageLink.FindAllStringSubmatch(line, -1) {
					said[m[1]] = groups[heading]
				}
			}
		}
	}
	for _, p := range enginePackages(t) {
		name, below := strings.CutPrefix(p.ImportPath, root)
		if !below || p.Name == "main" || strings.HasPrefix(name, "internal/") {
			continue
		}
		group, ok := said[name]
		if !ok && !strings.Contains(name, "/") {
			t.Errorf("%s is in no group of README.md", name)
		}
		if !strings.Contains(p.Doc, group) || !slices.ContainsFunc(slices.Collect(maps.Values(groups)), func(g string) bool { return strings.Contains(p.Doc, g) }) {
			t.Errorf("the first sentence of %s must include %s: %s", name, cmp.Or(group, "its API group"), p.Doc)
		}
	}
}
