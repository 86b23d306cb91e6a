package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"logbook/engine/controller"
)

func TestAdviceForTheOnlyReplica(t *testing.T) {
	p := controller.Partition{Topic: "orders", ID: 4}
	err := &controller.NoEligibleReplicaError{Partition: p, Leader: 7}
	assert.Regexp(t, "directory back.*`logbook recover orders 4 --replica 7`.*empty", err.Error())
	assert.NotContains(t, err.Error(), "in-sync replicas")
}
