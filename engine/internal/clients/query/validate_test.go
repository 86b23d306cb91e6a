package query

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func FuzzValidate(f *testing.F) {
	for _, text := range []string{
		order, "", " ", "-", "-0.5e+3", "01", "1.", "1e", `"\u12g4"`, `"\ud800"`, `"\x"`, "\"\t\"", "\"\xff\"", "\"\ufffd\"",
		`{"a" 1}`, `{"a":1,}`, `[1 2]`, `[]]`, "nul",
		strings.Repeat("[", maxNesting) + strings.Repeat("]", maxNesting), strings.Repeat("[", maxNesting+1) + strings.Repeat("]", maxNesting+1),
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		_, ok := validate(data, nil)
		require.Equal(t, json.Valid(data) && utf8.Valid(data), ok)
		if fixed, _, err := ReadJSON(data); err == nil {
			require.True(t, json.Valid(fixed) && utf8.Valid(fixed), "%q", fixed)
		}
	})
}
