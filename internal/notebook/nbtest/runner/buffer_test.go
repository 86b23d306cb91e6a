package runner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestBufferKeepsBothEnds(t *testing.T) {
	limited, whole := buffer{limit: 5}, buffer{}
	for _, text := range []string{"sta", "rt", strings.Repeat("x", 30), "y", "y", "end", ".."} {
		fmt.Fprint(&limited, text)
		fmt.Fprint(&whole, text)
		assert.LessOrEqual(t, len(limited.data), 20)
	}
	assert.Equal(t, "start\n[32 bytes left out]\nend..", limited.String())
	assert.Len(t, whole.String(), 42)
}
