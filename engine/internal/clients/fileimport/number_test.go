package fileimport

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIsNumberAgreesWithPackageJSON(t *testing.T) {
	const alphabet = "0019+-.eEx"
	rng := rand.New(rand.NewPCG(1, 0))
	for range 50_000 {
		text := make([]byte, rng.IntN(8))
		for i := range text {
			text[i] = alphabet[rng.IntN(len(alphabet))]
		}
		require.Equal(t, json.Valid(text), isNumber(string(text)), "%q", text)
	}
}
