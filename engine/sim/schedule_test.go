package sim_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/sim"
)

// Users edit schedule files, so invalid steps and unknown fields must be rejected.
func TestDecodeSchedule(t *testing.T) {
	for text, want := range map[string]string{
		`{"config":{"seed":7,"brokers":2},"steps":[{"at":5,"what":"crash","a":2},{"at":9,"what":"restart","a":2}]}` + "\r\n": "",
		`{"config":{},"steps":null}`: "",
		``:                           "is empty or truncated",
		`{"config":{"seed":7}`:       "is empty or truncated",
		`{}`:                         "has no config",
		`null`:                       "has no config",
		`{"config":{"sede":7}}`:      `"sede"`,
		`{"config":{}} {}`:           "unexpected data follows",
		`{"config":{"brokers":2},"steps":[{"what":"crash","a":3}]}`:              `step 1, "crash": a is 3; it must be from 1 to 2`,
		`{"config":{},"steps":[{"what":"heal"},{"what":"restart"}]}`:             `step 2, "restart": a is 0`,
		`{"config":{},"steps":[{"what":"silence","a":4}]}`:                       "from 1 to 3",
		`{"config":{},"steps":[{"what":"rot next","a":4}]}`:                      "from 1 to 3",
		`{"config":{},"steps":[{"what":"cut","a":1,"b":4}]}`:                     "b is 4",
		`{"config":{},"steps":[{"what":"drift","a":1}]}`:                         "n is 0",
		`{"config":{},"steps":[{"what":"crsh","a":1}]}`:                          "there is no such step",
		`{"config":{},"steps":[{"at":-1,"what":"heal"}]}`:                        "negative",
		`{"config":{},"steps":[{"at":1000000,"what":"lossy","n":5,"broker":1}]}`: `"broker"`,
	} {
		s, err := sim.DecodeSchedule([]byte(text))
		if want != "" {
			assert.ErrorContains(t, err, want, text)
			continue
		}
		require.NoError(t, err, text)
		again, err := sim.DecodeSchedule(s.Encode())
		require.NoError(t, err)
		assert.Equal(t, s, again)
	}
	_, err := sim.Run(sim.Schedule{Steps: []sim.Step{{What: "crash", A: 9}}})
	assert.ErrorContains(t, err, "from 1 to 3")
}
