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
	"internal/testkit/transcript": "", "record/recordtest": "record", "commitlog/logtest": "commitlog",
	"topic/topictest": "topic", "consumer/offsettest": "consumer",
	"group/grouptest": "sim", "controller/controllertest": "controller", "replica/replicatest": "sim", "server/servertest": "server",
	"kafkatest": "server", "streamtest": "stream", "internal/devtools/mutate": "", "internal/devtools/apicompat": "cmd/logbook", "internal/release": "",
	"internal/devtools/docgen": "", "internal/devtools/chaos": "cmd/logbook",
	"internal/migrate/legacydata": "controller", "internal/testkit/datacompat": "stream", "internal/broker/systemd": "",
	"internal/testkit/testmode": "", "internal/testkit/pipenet": "", "examples": "", "deploy/packages": "", "internal/devtools/brokerbench": "vfs",
	"internal/devtools/pause": "", "internal/testkit/testnet": "internal/stall", "internal/teaching/playground/build": "internal/teaching/playground",
	"internal/testkit/txntest": "stream", "internal/testkit/picturetest": "",
}

// mayUseModules lists the packages that may use more than the standard library.
var mayUseModules = []string{
	"record/compression", "controller/quorum", "internal/broker/kafka", "kafkaclient", "check", "sim", "internal/testkit/transcript", "web", "lab", "lab/measure",
	"lab/stage", "lab/film", "cmd/logbook", "internal/devtools/chaos", "replica/replicatest", "group/grouptest", "streamtest", "kafkatest",
	"internal/clients/fileimport", "schema", "workbench", "examples",
	"internal/devtools/brokerbench", "internal/teaching/playground", "internal/clients/clusterurl",
	"internal/clients/descriptor", "internal/migrate/takeover",
	"internal/clients/query",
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
	testcache.DependOnCheckout()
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
	testcache.DependOnCheckout()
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

// groups maps each section of README.md to the tag, such as "(public API)", that its packages' doc comments must contain.
var groups = map[string]string{"Public API": "(public API)", "Teaching API": "(teaching API)", "Implementation details": "(implementation detail)"}

var packageLink = regexp.MustCompile(`\[[^\]]+\]\(([a-z/]+)\)`)

// Each package's doc comment marks it as public API, teaching API or implementation detail, and README.md agrees.
func TestPackagesSayTheirGroup(t *testing.T) {
	data, err := os.ReadFile("README.md")
	require.NoError(t, err)
	said := map[string]string{}
	for section := range strings.SplitSeq(string(data), "\n## ") {
		heading, text, _ := strings.Cut(section, "\n")
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, "| [") && groups[heading] != "" {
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
