package fileimport

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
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

func TestQuantitiesAreStoredAsTextWithANote(t *testing.T) {
	for cell, isQuantity := range map[string]bool{
		"$12.50": true, "-€5": true, "12 €": true, "7.5%": true, "12 kg": true, "21 °C": true,
		"9.99 EUR": true, "1,234.50": true, "12A": false, "12 Main St": false, "02134": false,
	} {
		_, notes, err := readFile(t, "a\tb\nx\t"+cell+"\n", Options{})
		require.NoError(t, err)
		require.Equal(t, isQuantity, strings.Contains(notes, `"b" is stored as text`), cell)
	}
}
