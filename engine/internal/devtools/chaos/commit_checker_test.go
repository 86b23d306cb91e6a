package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/stream"
)

func TestAGroupThatNeverCommitsAgainIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCommitChecker()
		c.stop = func() {}
		for _, group := range []string{groupName, groupName, kafkaGroup, kafkaGroup} {
			c.recordCommit(group, map[stream.Partition]int64{{Topic: topicName}: 1})
		}
		c.recordOngoingGaps()
		require.NoError(t, c.verify())

		time.Sleep(time.Minute)
		c.recordOngoingGaps()
		require.ErrorContains(t, c.verify(), "1m0s without a commit")
	})
}
