package service_test

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/metadata"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

const metadataMark = "data/metadata-mark"

// lengthenRetention writes a record under a short retention, and then turns retention off. It
// returns a copy of broker 1's disk from just before that change.
func (b *brokers) lengthenRetention(source string) *vfs.Mem {
	b.createTopic("flights", len(b.all), 1)
	b.setSetting(source, "retention.ms", "20000")
	b.write(1, b.ledBy(1), "kept")
	b.advance(time.Second)

	old := b.disks[1].Kill()
	b.setSetting(source, "retention.ms", "-1")
	b.advance(time.Second)
	return old
}

func TestMetadataLogFromTheLastRunIsRefused(t *testing.T) {
	for _, kind := range []string{"manual", "quorum"} {
		for _, n := range []int{1, 3} {
			for _, source := range []string{topic.SourceTopic, topic.SourceBroker} {
				t.Run(fmt.Sprint(kind, " ", n, " ", source), func(t *testing.T) {
					b := startSettled(t, n, kind)
					old := b.lengthenRetention(source)
					p := b.ledBy(1)
					current := b.disks[1].LosePower()
					b.kill(1)
					b.disks[1] = current.Kill()
					b.restoreMetadata(1, old)

					for range 2 {
						_, err := b.tryOpen(1)
						require.ErrorContains(t, err, "it lacks a change of settings")
					}

					b.restoreMetadata(1, current)
					b.open(1)
					b.advance(time.Minute)
					assert.Equal(t, 1, b.countOwn(1, p))
				})
			}
		}
	}
}

func TestMetadataMarkIsSavedOnceTheDiskHasRoom(t *testing.T) {
	b := startSettled(t, 1, "manual")
	b.disks[1].Inject(func(op vfs.Op) error {
		if strings.Contains(op.Name, "metadata-mark") {
			return syscall.ENOSPC
		}
		return nil
	})
	old := b.lengthenRetention(topic.SourceTopic)
	b.disks[1].Inject(nil)
	b.advance(time.Minute)

	b.kill(1)
	b.restoreMetadata(1, old)
	_, err := b.tryOpen(1)
	require.ErrorContains(t, err, "delete "+metadataMark+" to accept")

	require.NoError(t, b.disks[1].Remove(metadataMark))
	b.open(1)
}

func TestMetadataMarkAllowsOrdinaryStarts(t *testing.T) {
	for _, kind := range []string{"manual", "quorum"} {
		t.Run(kind+" after a crash at each step", func(t *testing.T) {
			b := startSettled(t, 1, kind)
			b.createTopic("flights", 1, 1)

			var crashes []*vfs.Mem
			disk := b.disks[1]
			disk.After = func(vfs.Op) { crashes = append(crashes, disk.Kill(), disk.LosePower()) }
			b.alterFlights("retention.ms", "20000")
			b.alterFlights("retention.ms", "-1")
			disk.After = nil
			require.Contains(t, disk.Files("data"), metadataMark)

			for _, crashed := range crashes {
				b.kill(1)
				b.disks[1] = crashed
				b.open(1)
			}
		})
	}

	for name, change := range map[string]func(b *brokers, old *vfs.Mem){
		"a whole backup": func(b *brokers, old *vfs.Mem) { b.disks[1] = old },
		"a whole backup that is unpacked over the directory": func(b *brokers, _ *vfs.Mem) {
			b.disks[1] = vfs.NewMem()
			b.open(1)
			b.advance(3 * time.Second)
			b.createTopic("flights", 1, 1)
			backup := b.disks[1].Kill()
			b.alterFlights("retention.ms", "20000")
			b.kill(1)

			later, err := vfs.ReadFile(b.disks[1], metadataMark, 4096)
			require.NoError(b.t, err)
			if !slices.Contains(backup.Files("data"), metadataMark) {
				require.NoError(b.t, vfs.WriteNew(backup, metadataMark, later))
			}
			b.disks[1] = backup
		},
		"a corrupt mark": func(b *brokers, _ *vfs.Mem) {
			b.disks[1].Edit(metadataMark, func(data []byte) []byte { return data[1:] })
		},
		"a new metadata log, without topics": func(b *brokers, _ *vfs.Mem) {
			mark, err := vfs.ReadFile(b.disks[1], metadataMark, 4096)
			require.NoError(b.t, err)
			b.disks[1] = vfs.NewMem()
			require.NoError(b.t, b.disks[1].MkdirAll("data/"+metadata.LogName))
			require.NoError(b.t, vfs.WriteNew(b.disks[1], metadataMark, mark))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := startSettled(t, 1, "manual")
			old := b.lengthenRetention(topic.SourceTopic)
			b.kill(1)
			change(b, old)

			_, err := b.tryOpen(1)
			require.NoError(t, err)
		})
	}
}
