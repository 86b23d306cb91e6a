package judge

import (
	"fmt"
	"slices"
)

const ruleWatermark = "the high watermark rises to the smallest log end offset in the ISR, " +
	"so update it whenever the ISR or one of those offsets changes, the leader's own included. " +
	"A follower reports its offset by fetching. Other replicas do not count"

// An isrCluster is three replicas whose ISR a check chooses. Replica 0 leads in epoch 1.
type isrCluster struct {
	story
	replicas [3]Replica
	err      error // the first failure
}

func newISRCluster(open NewReplica, inSync ...int) *isrCluster {
	c := &isrCluster{rule: ruleWatermark}
	for id := range c.replicas {
		c.replicas[id] = open(id, nil)
	}

	c.replicas[0].Lead(1, slices.Clone(inSync))
	c.replicas[1].Follow(1, 0)
	c.replicas[2].Follow(1, 0)
	c.tell(fmt.Sprint("replica 0 leads, with the ISR ", inSync))
	return c
}

func (c *isrCluster) report(err error) {
	if err != nil && c.err == nil {
		c.err = c.verdict(err)
	}
}

func (c *isrCluster) write(value string) {
	c.tell("the leader appends " + value)
	_, err := c.replicas[0].Append(value)
	c.report(err)
}

// catchUp lets a follower fetch until it has reported the leader's log end offset.
func (c *isrCluster) catchUp(id int) {
	c.tell(fmt.Sprintf("replica %d catches up, and fetches again", id))
	for range len(c.replicas[0].Log()) + 2 {
		a, err := respond(c.replicas[0], c.replicas[id])
		if err != nil {
			c.report(err)
			return
		}
		c.replicas[id].Apply(a)
	}
}

func (c *isrCluster) loseResponse(id int) {
	c.tell(fmt.Sprintf("replica %d fetches, but the response is lost", id))
	_, err := respond(c.replicas[0], c.replicas[id])
	c.report(err)
}

func (c *isrCluster) setISR(inSync ...int) {
	c.tell(fmt.Sprint("the ISR becomes ", inSync))
	c.replicas[0].InSync(1, inSync)
}

// expectStall verifies that the record at an offset is not committed while a replica lacks it.
func (c *isrCluster) expectStall(offset, lacking int) {
	if hw := c.replicas[0].HighWatermark(); hw > offset {
		c.report(fmt.Errorf("the high watermark is %d, but replica %d is in the ISR "+
			"and lacks offset %d", hw, lacking, offset))
	}
}

func (c *isrCluster) expectAllCommitted() {
	leader := c.replicas[0]
	if hw, end := leader.HighWatermark(), len(leader.Log()); hw != end {
		c.report(fmt.Errorf("the whole ISR has reached offset %d, but the high watermark is %d",
			end, hw))
	}
}

// checkSmallISR starts a leader with fewer than three replicas in its ISR.
func checkSmallISR(open NewReplica) error {
	c := newISRCluster(open, 0)
	c.write("v1")
	c.expectAllCommitted()
	c.loseResponse(1)
	c.write("v2")
	c.expectAllCommitted()

	for member := 1; member <= 2 && c.err == nil; member++ {
		other := 3 - member
		c = newISRCluster(open, 0, member)
		c.write("v1")
		c.catchUp(other)
		c.expectStall(0, member)
		c.write("v2")
		c.catchUp(member)
		c.expectAllCommitted()
	}
	if c.err != nil {
		return c.err
	}

	r := open(0, []Entry{{1, "v1"}})
	r.Lead(2, []int{0})
	if hw := r.HighWatermark(); hw != 1 {
		return fmt.Errorf("a replica with one record becomes the leader, alone in the ISR, "+
			"but the high watermark is %d, want 1\n  rule: %s", hw, ruleWatermark)
	}
	return nil
}

// checkJoinBehind admits a follower that has every committed record, but not the latest one.
func checkJoinBehind(open NewReplica) error {
	for _, wasMember := range []bool{false, true} {
		for _, fetchesFirst := range []bool{false, true} {
			if err := joinBehind(open, wasMember, fetchesFirst); err != nil {
				return err
			}
		}
	}
	return nil
}

func joinBehind(open NewReplica, wasMember, fetchesFirst bool) error {
	c := newISRCluster(open, 0, 1)
	if wasMember {
		c = newISRCluster(open, 0, 1, 2)
	}
	c.write("v1")
	c.catchUp(2)
	if wasMember {
		c.setISR(0, 1)
	}

	c.write("v2")
	if fetchesFirst {
		c.loseResponse(2)
	}
	c.setISR(0, 1, 2)
	c.catchUp(1)
	c.expectStall(1, 2)

	c.catchUp(2)
	c.expectAllCommitted()
	return c.err
}
