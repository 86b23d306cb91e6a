package lab

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPanicLocation(t *testing.T) {
	const above = "goroutine 7 [running]:\npanic({0x1, 0x2})\n\t/go/src/runtime/panic.go:1 +0x2\n" +
		"encoding/binary.bigEndian.Uint32(...)\n\t/go/src/encoding/binary/binary.go:1\n"
	const below = "\t/tmp/main.go:7 +0x1c\n" +
		"logbook/engine/record/recordtest.call(0x1)\n\t/a.go:1 +0x3\n" +
		"main.main.func1.1({0x1, 0x2})\n\t/tmp/main.go:9 +0x1c\n"
	for function, want := range map[string]string{
		"main.DecodeV1({0x1, 0x2, 0x3})\n":        " in DecodeV1",
		"main.MyPartitioner.Partition(...)\n":     " in MyPartitioner.Partition",
		"main.(*oneFile).Commit(0x1, {0x2})\n":    " in oneFile.Commit",
		"main.decodeAnswer.func1(0x8)\n":          " in decodeAnswer",
		"logbook/engine/record.Format.Parse(0)\n": "",
	} {
		assert.Equal(t, want, panicLocation(above+function+below))
	}
}
