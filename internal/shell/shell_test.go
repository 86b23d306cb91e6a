package shell

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestQuoteSurvivesAShell(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("sh is not installed")
	}

	for _, word := range []string{"", "user:42", "a b", "it's", "$HOME", "*", "~", "a\nb", "`id`;"} {
		out, err := exec.Command("sh", "-c", "printf '[%s]' "+Quote(word)).Output()
		require.NoError(t, err, word)
		assert.Equal(t, "["+word+"]", string(out))
	}
}

func TestQuotePath(t *testing.T) {
	assert.Equal(t, "data/a", QuotePath("data/a"))
	assert.Equal(t, "'./-my data'", QuotePath("-my data"))
}
