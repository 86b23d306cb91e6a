package docgen_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Every stage of .ci/run is in one of its groups, in a GitHub workflow and in the manual.
func TestNoCIStageIsLeftOut(t *testing.T) {
	words := func(file, pattern string) (all []string) {
		text, err := os.ReadFile("../../../../" + file)
		require.NoError(t, err)
		for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(string(text), -1) {
			all = append(all, strings.Fields(strings.ReplaceAll(match[1], ",", " "))...)
		}
		require.NotEmpty(t, all, "%s in %s", pattern, file)
		return all
	}
	gate, others, nightly := words(".ci/run", `^gate="(.*)"`), words(".ci/run", `^others="(.*)"`), words(".ci/run", `^nightly="(.*)"`)
	stages := slices.Concat(gate, others, nightly)
	assert.ElementsMatch(t, stages, words(".ci/run", `^\t(\w+)\) need`))
	assert.ElementsMatch(t, stages, words("docs/contributing.md", "^\\| `(\\w+)` \\| (?:gate|all|nightly) "))
	assert.ElementsMatch(t, append(others, "gate"), words(".github/workflows/ci.yml", `stage: \[(.*)\]`))
	assert.ElementsMatch(t, nightly, words(".github/workflows/nightly.yml", `stage: \[(.*)\]`))
}
