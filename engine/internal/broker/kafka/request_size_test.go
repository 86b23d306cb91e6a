package kafka_test

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An assignment may exceed the size limit for ordinary requests, in every version.
func TestLargeAssignment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startInMemory(t, nil)
		require.Eventually(t, func() bool {
			q := kmsg.NewPtrFindCoordinatorRequest()
			q.CoordinatorKey = "g"
			return b.roundTrip(q, 3).(*kmsg.FindCoordinatorResponse).ErrorCode == 0
		}, 10*time.Second, 10*time.Millisecond)
		large := bytes.Repeat([]byte("state of the program "), 300_000)
		for version := int16(0); version <= 5; version++ {
			join := kmsg.NewPtrJoinGroupRequest()
			join.Group, join.SessionTimeoutMillis, join.RebalanceTimeoutMillis, join.ProtocolType = "g"+string('0'+rune(version)), 10_000, 10_000, "consumer"
			join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: large}}
			joined := b.roundTrip(join, min(3, version)).(*kmsg.JoinGroupResponse)
			require.Zero(t, joined.ErrorCode, "version %d: %v", version, kerr.ErrorForCode(joined.ErrorCode))
			sync := kmsg.NewPtrSyncGroupRequest()
			sync.Group, sync.Generation, sync.MemberID = join.Group, joined.Generation, joined.MemberID
			sync.ProtocolType, sync.Protocol = &join.ProtocolType, new("range")
			sync.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: large}}
			synced := b.roundTrip(sync, version).(*kmsg.SyncGroupResponse)
			require.Zero(t, synced.ErrorCode, "version %d: %v", version, kerr.ErrorForCode(synced.ErrorCode))
			assert.True(t, bytes.Equal(large, synced.MemberAssignment))
		}
	})
}

// Members keep their assignments across a broker restart, even if the group state is large.
func TestLargeGroupSurvivesRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startInMemory(t, nil)
		sizes := []int{100, 40 << 10, 100 << 10, 1 << 20, 2 << 20}
		joined := make([]*kmsg.JoinGroupResponse, len(sizes))
		for i, size := range sizes {
			name := fmt.Sprint("g", i)
			require.Eventually(t, func() bool {
				q := kmsg.NewPtrFindCoordinatorRequest()
				q.CoordinatorKey = name
				return b.roundTrip(q, 3).(*kmsg.FindCoordinatorResponse).ErrorCode == 0
			}, 10*time.Second, 10*time.Millisecond)
			join := kmsg.NewPtrJoinGroupRequest()
			join.Group, join.SessionTimeoutMillis, join.RebalanceTimeoutMillis, join.ProtocolType = name, 30_000, 30_000, "consumer"
			join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, size)}}
			joined[i] = b.roundTrip(join, 3).(*kmsg.JoinGroupResponse)
			require.NoError(t, kerr.ErrorForCode(joined[i].ErrorCode), "%d bytes", size)
			sync := kmsg.NewPtrSyncGroupRequest()
			sync.Group, sync.Generation, sync.MemberID = name, joined[i].Generation, joined[i].MemberID
			sync.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined[i].MemberID, MemberAssignment: make([]byte, size)}}
			require.NoError(t, kerr.ErrorForCode(b.roundTrip(sync, 3).(*kmsg.SyncGroupResponse).ErrorCode), "%d bytes", size)
		}
		b.restart()
		for i, size := range sizes {
			q := kmsg.NewPtrHeartbeatRequest()
			q.Group, q.Generation, q.MemberID = fmt.Sprint("g", i), joined[i].Generation, joined[i].MemberID
			require.EventuallyWithT(t, func(c *assert.CollectT) { // wait until the broker is the coordinator again
				assert.NoError(c, kerr.ErrorForCode(b.roundTrip(q, 3).(*kmsg.HeartbeatResponse).ErrorCode), "%d bytes", size)
			}, 10*time.Second, 10*time.Millisecond)
		}
	})
}
