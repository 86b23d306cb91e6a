package course

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const root = "../../.."

func TestEachLessonIsInOnePhase(t *testing.T) {
	sources, err := filepath.Glob(root + "/tutorials/[0-9]*/README.md")
	require.NoError(t, err)
	var want, got []string
	for _, file := range sources {
		if name := filepath.Base(filepath.Dir(file)); !Obsolete(name) {
			want = append(want, name)
		}
	}
	for _, p := range Parts() {
		for _, l := range p.Lessons {
			got = append(got, l.Name)
		}
		for _, dir := range p.TestedPackages() {
			assert.DirExists(t, filepath.Join(root, dir))
		}
	}
	assert.ElementsMatch(t, want, got)
	for _, name := range Renamed {
		assert.Contains(t, got, cmp.Or(Merged[name], name))
	}
}

// The paragraph that states a lesson's time links to the lessons that it needs.
func TestLessonsFollowTheirPrerequisites(t *testing.T) {
	var earlier []string
	for _, p := range Parts() {
		for _, l := range p.Lessons {
			source, err := os.ReadFile(filepath.Join(root, "tutorials", l.Name, "README.md"))
			require.NoError(t, err)
			opening := regexp.MustCompile(`.*About \d+ minutes.*`).FindString(string(source))
			last := ""
			for _, link := range regexp.MustCompile(`/(\d\d)-[a-z-]+/README\.md`).FindAllStringSubmatch(opening, -1) {
				assert.Contains(t, earlier, link[1], "%s needs a lesson that is listed after it", l.Name)
				last = max(last, link[1])
			}
			if Extras.Has(l.Name) {
				assert.Equal(t, last, l.After, "the After of %s must be the last lesson that its opening links to", l.Name)
			}
			earlier = append(earlier, l.Name[:2])
		}
	}
}

// Each test that a row of tutorials/README.md names is in one of the lessons that the row links to.
func TestCoursePageNamesExistingTests(t *testing.T) {
	page, err := os.ReadFile(root + "/tutorials/README.md")
	require.NoError(t, err)
	rows := regexp.MustCompile(`(?m)^\| \d .*`).FindAllString(string(page), -1)
	require.GreaterOrEqual(t, len(rows), len(Phases)+5, "PyStream's phases and kafka-lite's five stages")
	for _, row := range rows {
		var sources strings.Builder
		for _, link := range regexp.MustCompile(`\]\(([^)]+)\)`).FindAllStringSubmatch(row, -1) {
			path := filepath.Join(root, "tutorials", link[1])
			if filepath.Base(path) != "README.md" {
				assert.DirExists(t, path)
				continue
			}
			data, err := os.ReadFile(filepath.Join(filepath.Dir(path), "lesson_test.go"))
			require.NoError(t, err)
			sources.Write(data)
		}
		tests := regexp.MustCompile("`(Test\\w+)`").FindAllStringSubmatch(row, -1)
		assert.NotEmpty(t, tests, row)
		for _, name := range tests {
			assert.True(t, strings.Contains(sources.String(), "func "+name[1]+"("), "tutorials/README.md names %s, which the row's lessons do not have", name[1])
		}
	}
}
