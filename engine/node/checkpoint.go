package node

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"logbook/engine/vfs"
)

// Each replica's high watermark is checkpointed to a file, so that a restarted leader can serve committed records
// before its followers reconnect. Losing the file delays reads but loses no records.

const checkpointName = "high-watermarks"

// maxCheckpointBytes bounds the file: ten thousand partitions take about half a megabyte.
const maxCheckpointBytes = 16 << 20

// highWatermarkCheckpoint is the in-memory copy of the checkpoint file.
type highWatermarkCheckpoint struct {
	fs   vfs.FS
	file string

	mu sync.Mutex
	// An offset may trail its partition's high watermark, but must not exceed it. After a restart,
	// consumers could otherwise read records that a failover may still lose.
	offsets map[string]int64
	lowered bool // a high watermark was lowered or removed since the file was last written
}

func loadCheckpoint(fsys vfs.FS, dir string, onError func(error)) *highWatermarkCheckpoint {
	c := &highWatermarkCheckpoint{fs: fsys, file: filepath.Join(dir, checkpointName), offsets: map[string]int64{}}
	data, err := vfs.ReadSealed(fsys, c.file, maxCheckpointBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return c
	}
	if err == nil {
		err = json.Unmarshal(data, &c.offsets)
	}
	if err != nil {
		onError(err)
		c.offsets = map[string]int64{}
	}
	return c
}

func (c *highWatermarkCheckpoint) get(p Partition) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.offsets[p.String()]
}

func (c *highWatermarkCheckpoint) has(p Partition) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, ok := c.offsets[p.String()]
	return ok
}

// forget deletes a high watermark in memory. The next write persists that.
func (c *highWatermarkCheckpoint) forget(p Partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.offsets, p.String())
}

// set updates a high watermark in memory. The next write persists it.
func (c *highWatermarkCheckpoint) set(p Partition, hw int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offsets[p.String()] = hw
}

// remove durably deletes the entries of the given partitions.
func (c *highWatermarkCheckpoint) remove(all ...Partition) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range all {
		if _, known := c.offsets[p.String()]; known {
			delete(c.offsets, p.String())
			c.lowered = true
		}
	}
	if !c.lowered {
		return nil
	}
	return c.write()
}

// lower reduces a partition's checkpointed high watermark to at most the given offset, and writes the file. Call it
// before truncating the log. Otherwise, after a restart, new records at the truncated offsets would appear committed.
func (c *highWatermarkCheckpoint) lower(p Partition, to int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.offsets[p.String()] <= to {
		return nil
	}
	c.offsets[p.String()] = to
	return c.write()
}

// clamp caps a checkpointed high watermark at the log end offset, which can be lower after a power failure. It changes
// only memory; call saveIfLowered to write the file.
func (c *highWatermarkCheckpoint) clamp(p Partition, end int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.offsets[p.String()] > end {
		c.offsets[p.String()], c.lowered = end, true
	}
}

func (c *highWatermarkCheckpoint) saveIfLowered() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.lowered {
		return nil
	}
	return c.write()
}

func (c *highWatermarkCheckpoint) write() error {
	data, err := json.Marshal(c.offsets)
	if err != nil {
		return err
	}
	err = vfs.WriteSealed(c.fs, c.file, data)
	c.lowered = c.lowered && err != nil
	return err
}

// saveHighWatermarks checkpoints the high watermarks of all replicas. It reads them under the checkpoint's lock, so
// that it cannot overwrite a value that a concurrent truncation has just lowered.
func (n *Node) saveHighWatermarks(drivers []*replicaDriver) error {
	c := n.checkpoint
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range drivers {
		if hw := d.hw.Load(); d.logOpen.Load() {
			c.offsets[d.partition.String()] = hw
		}
	}
	return c.write()
}

// checkpointInterval is how often changed high watermarks are saved.
const checkpointInterval = 5 * time.Second
