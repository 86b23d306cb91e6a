package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"logbook/engine/controller"
)

func TestRequestWithoutDeadlineNeverExpires(t *testing.T) {
	now := time.Unix(1e9, 0)
	var calls controller.Calls
	failures := map[string]string{}
	unlimited := calls.Begin(2, time.Time{}, func(_ controller.Message, reason string) { failures["unlimited"] = reason })
	calls.Begin(2, now.Add(time.Second), func(_ controller.Message, reason string) { failures["limited"] = reason })

	calls.Expire(now)
	assert.Empty(t, failures)
	calls.Expire(now.Add(time.Second))
	calls.Answer(2, unlimited, controller.ReportReply{})
	assert.Equal(t, map[string]string{"limited": "request timed out", "unlimited": ""}, failures)
}
