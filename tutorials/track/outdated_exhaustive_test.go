//go:build exhaustive

package track

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/internal/ipynb"
)

func TestOutdated(t *testing.T) {
	unedited, answered := copyFrom12(t)
	for name, c := range map[string]struct {
		files map[string]string
		want  []string
	}{
		"unedited":         {map[string]string{currentName: unedited}, nil},
		"answered":         {map[string]string{currentName: answered}, []string{"21-manual-failover"}},
		"former name":      {map[string]string{formerName: answered}, []string{"21-manual-failover"}},
		"both names":       {map[string]string{formerName: answered, currentName: answered}, []string{"21-manual-failover"}},
		"without a digest": {map[string]string{currentName: strings.ReplaceAll(answered, ipynb.DigestKey, "other")}, []string{"21-manual-failover"}},
		"contents":         {map[string]string{"contents.ipynb": answered}, []string{"contents"}},
		"merged":           {map[string]string{"24-importing.ipynb": unedited}, []string{"24-importing"}},
		"not lessons":      {map[string]string{"experiment.ipynb": answered, "21-notes.ipynb": answered, "24.ipynb": answered}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			dir := projectWith(t, c.files)
			_, err := Start(dir)
			require.NoError(t, err)
			require.Equal(t, c.want, Outdated(dir))

			for _, name := range c.want {
				_, err = Reset(dir, name, time.Now())
				require.NoError(t, err)
			}
			_, err = Start(dir)
			require.NoError(t, err)
			assert.Empty(t, Outdated(dir))
		})
	}
}
