package testcontrol

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/kafkatest"
	"logbook/internal/faketb"
)

func TestCommands(t *testing.T) {
	topics := map[string]int{"a": 1, "b": 2}
	s := &Server{t: faketb.New(t.Name()), brokers: 1}
	s.c = kafkatest.Start(s.t, kafkatest.Options{Topics: topics})
	defer s.t.Close()
	for _, step := range [][2]string{
		{"leader/b/1", `"result":1`},
		{"values/a", `"result":[]`},
		{"produce/a/x/y%2F%20z", `"ok":true`},
		{"values/a", `"result":["x","y/ z"]`},
		{"produce/a/v//w/", `"ok":true`},
		{"produce/a/", `"ok":true`},
		{"produce-keyed/a//", `"ok":true`},
		{"values//a/", `"result":["x","y/ z","v","","w","",""]`},
		{"create/c/1/cleanup.policy=compact", `"ok":true`},
		{"produce-keyed/c/k/%FF", `"ok":true`},
		{"values/c", "not UTF-8"},
		{"records/c", `{"partition":0,"offset":0,"key":"aw==","value":"/w=="}`},
		{"fail-request/Produce/19/count=3/client=app", `"ok":true`},
		{"fail-request/Produce", "usage: fail-request"},
		{"fail-request/Produce/NOPE", "unknown Kafka error"},
		{"fail-request/ApiVersions/19", "cannot build an error response"},
		{"drop-response/Publish", "unknown request type"},
		{"drop-response/Produce/count=0", "invalid option"},
		{"drop-response/Produce?count=2", "without a query"},
		{"drop-response/Produce/group=g", "name no group"},
		{"drop-response/Heartbeat/topic=a", "name no topic"},
		{"drop-response/Produce/topic=a,b", "can never match"},
		{"drop-response/Produce/topic=a/topic=b", "given twice"},
		{"drop-response/Produce/topic=", "invalid option"},
		{"drop-response/Produce/skip=-1", "not a non-negative integer"},
		{"drop-response/OffsetCommit/topic=a/group=g/skip=2", `"ok":true`},
		{"wait-for-group/g/b", `"ok":true`},
		{"wait-for-group/g/a/timeout=50ms", "has not caught up"},
		{"wait-for-group/g/a/timout=1s", "cannot wait"},
		{"evict/nobody", `"ok":false`},
		{"pending", `"result":4`},
		{"heal", `"ok":true`},
		{"pending", `"result":0`},
	} {
		response := httptest.NewRecorder()
		s.ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/"+step[0], nil))
		assert.Contains(t, response.Body.String(), step[1], step[0])
	}
}

func TestServerRefusesALongLineAndContinues(t *testing.T) {
	const maxLine = 1 << 20
	var out strings.Builder
	s := &Server{t: faketb.New(t.Name())}
	s.ServeLines(strings.NewReader(strings.Repeat("x", maxLine+10000)+"\nnext"), json.NewEncoder(&out), maxLine)
	assert.Regexp(t, `^.*exceeds the limit.*\n.*unknown command ."next.*\n$`, out.String())
}
