package schema

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/record"
)

func TestReferencesResolveInTheContextOfTheirSchema(t *testing.T) {
	const guid = "/schemas/guids/00000000-0000-0000-0000-000000000000"
	referringTo := func(subject string) string {
		return fmt.Sprintf(`{"schema":"\"Status\"","references":[{"name":%q,"subject":%[1]q,"version":1}]}`, subject)
	}
	enum := func(symbol string) string {
		return fmt.Sprintf(`{"schema":%q}`, `{"type":"enum","name":"Status","symbols":["`+symbol+`"]}`)
	}
	byID := record.Record{Value: []byte{0, 0, 0, 0, 1, 0}}
	byGUID := record.Record{Value: []byte{0}, Headers: []record.Header{{Key: "__value_schema_id", Value: append([]byte{1}, make([]byte, 16)...)}}}
	for name, c := range map[string]struct {
		record                  record.Record
		path, subject, contexts string
		want                    string
	}{
		"the default context":            {byID, "", "order", "", "default"},
		"a reference to another context": {byID, "", ":.eu:order", "", "eu"},
		"a GUID of another context":      {byGUID, "", "order", `[{"context":".eu","id":1}]`, "eu"},
		"a GUID of both contexts":        {byGUID, "", "order", `[{"context":".","id":1},{"context":".eu","id":1}]`, "default"},
		"a GUID of the selected context": {byGUID, "/contexts/.us", "status", `[{"context":".eu","id":1},{"context":".us","id":1}]`, "us"},
		"a registry without contexts":    {byGUID, "", "order", "", "default"},
	} {
		t.Run(name, func(t *testing.T) {
			responses := map[string]string{
				"/schemas/ids/1":                           referringTo(c.subject),
				c.path + guid:                              referringTo(c.subject),
				c.path + guid + "/ids":                     c.contexts,
				"/subjects/order/versions/1":               referringTo("status"),
				"/subjects/:.eu:order/versions/1":          referringTo("status"),
				"/subjects/status/versions/1":              enum("default"),
				"/subjects/:.eu:status/versions/1":         enum("eu"),
				"/contexts/.us/subjects/status/versions/1": enum("us"),
			}
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if responses[r.URL.Path] == "" {
					w.WriteHeader(http.StatusNotFound)
				}
				fmt.Fprint(w, responses[r.URL.Path])
			}))
			defer server.Close()
			got, err := mustOpenRegistry(t, server.URL+c.path).DecodeValue(t.Context(), c.record)
			require.NoError(t, err)
			assert.Equal(t, `"`+c.want+`"`, string(got))
		})
	}
}
