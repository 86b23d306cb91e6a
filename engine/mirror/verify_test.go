package mirror_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/mirror"
	"logbook/engine/record"
)

// A target that lacks only its oldest records may have expired them, and then needs no new copy.
func TestVerifyAfterTheTargetDeletedRecords(t *testing.T) {
	t.Parallel()
	from, to := directory(t), directory(t)
	source := createTopic(t, from.Client, "t", nil,
		record.Record{Value: []byte("expired")}, record.Record{Value: []byte("recent")})
	copyAndVerify(t, from.Client, to.Client, "t")
	_, err := to.DeleteRecords(t.Context(), "t", 0, 1)
	require.NoError(t, err)

	err = mirror.Verify(t.Context(), from.Client, to.Client)
	require.ErrorContains(t, err, "1 of 2 records")
	assert.ErrorContains(t, err, "every group has read them, nothing needs to be copied again")
	assert.ErrorContains(t, err, "deleting the topic in this one loses the records")

	_, err = source.Append(t.Context(), record.Record{Value: []byte("late")})
	require.NoError(t, err)

	err = mirror.Verify(t.Context(), from.Client, to.Client)
	assert.ErrorContains(t, err, "1 of 3 records from the source, so the copy is incomplete")
}
