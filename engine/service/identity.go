package service

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"logbook/engine/controller"
	"logbook/engine/metadata"
	"logbook/engine/node"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// identityFile records the broker ID and cluster ID of a data directory, like Kafka's meta.properties. Clusters that
// use the Raft controller quorum store both IDs in the metadata log instead.
const identityFile = "identity"

// identity is the content of identityFile: key=value lines, of which unknown keys are ignored.
type identity struct {
	broker  BrokerID // 0 if the file has no broker ID
	cluster string   // empty if the file has no cluster ID
}

func readIdentity(fsys vfs.FS, dir string) (id identity, err error) {
	name := filepath.Join(dir, identityFile)
	data, err := vfs.ReadSealed(fsys, name, 4096)
	if errors.Is(err, fs.ErrNotExist) {
		return id, nil
	}
	if errors.Is(err, vfs.ErrSeal) {
		return id, fmt.Errorf("service: cannot read the broker ID and cluster ID: %w; restore the file from a copy of this directory, "+
			"or delete it if the directory belongs to this broker (it is then recreated, and a single-broker cluster gets a new cluster ID)", err)
	}
	if err != nil {
		return id, fmt.Errorf("service: reading the broker's identity file: %w", err)
	}
	for line := range strings.Lines(string(data)) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), "="); key {
		case "broker":
			n, _ := strconv.ParseInt(value, 10, 32) // cannot fail: the broker wrote this value, and the file's checksum is valid
			id.broker = BrokerID(n)
		case "cluster":
			id.cluster = value
		}
	}
	return id, nil
}

func (id identity) write(fsys vfs.FS, dir string) error {
	text := fmt.Sprintf("broker=%d\n", id.broker)
	if id.cluster != "" {
		text += "cluster=" + id.cluster + "\n"
	}
	return vfs.WriteSealed(fsys, filepath.Join(dir, identityFile), []byte(text))
}

// checkOwner returns a *controller.OtherBrokerError if the data directory belongs to a different broker ID. Under the
// wrong ID, a broker would serve none of the partitions stored there. image is the cluster metadata, or nil if it has
// not been loaded yet.
func checkOwner(fsys vfs.FS, dir string, id BrokerID, image *metadata.Image) error {
	stored, err := readIdentity(fsys, dir)
	owner := stored.broker
	if err == nil && owner == 0 && image != nil {
		owner, err = inferOwner(fsys, dir, image, id)
	}
	if err == nil && owner != 0 && owner != id {
		err = &controller.OtherBrokerError{Owner: owner, Given: id}
	}
	return err
}

// inferOwner guesses which broker owns a data directory that has no stored broker ID, by comparing the topics on disk
// with the replica assignments. It returns id, unless that broker hosts none of those topics and another broker hosts
// them all.
func inferOwner(fsys vfs.FS, dir string, image *metadata.Image, id BrokerID) (BrokerID, error) {
	topics, err := fsys.ReadDir(filepath.Join(dir, node.TopicsDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return id, fmt.Errorf("service: determining which broker owns the data directory: %w", err)
	}
	with := map[BrokerID]int{}
	found := 0
	for _, name := range topics {
		t := image.Topic(name)
		if t == nil {
			continue
		}
		found++
		on := map[BrokerID]bool{}
		for _, a := range t.Partitions {
			for _, b := range a.Replicas {
				on[b] = true
			}
		}
		for b := range on {
			with[b]++
		}
	}
	if found == 0 || with[id] > 0 {
		return id, nil
	}
	for _, b := range slices.Sorted(maps.Keys(with)) {
		if with[b] == found {
			return b, nil
		}
	}
	return id, nil
}

// writeIdentity saves the broker ID and cluster ID in the data directory. The broker with the lowest ID generates the
// cluster ID and sends it to the other brokers.
func (d *dataDir) writeIdentity() {
	if d.s.cfg.kind.RaftLog {
		return
	}
	stored, err := readIdentity(d.fs, d.path)
	if now := stored; err == nil {
		now.broker = d.s.cfg.ID
		if now.cluster == "" && d.s.cfg.ID == d.s.cfg.Brokers[0] {
			id, _ := topic.NewID(rand.Reader) // reading from crypto/rand cannot fail
			now.cluster = id.String()
		}
		d.clusterID.Store(&now.cluster)
		if now != stored {
			err = now.write(d.fs, d.path)
		}
	}
	if err != nil {
		d.s.logger.Warn("cannot write the identity file; starting another broker on this data directory may go undetected", "broker", d.s.cfg.ID, "error", err)
	}
}

// learnClusterID stores the cluster ID announced by the broker that generated it.
func (d *dataDir) learnClusterID(from BrokerID, id string) {
	if d.s.cfg.kind.RaftLog || from != d.s.cfg.Brokers[0] || id == "" || id == d.s.ClusterID() {
		return
	}
	d.clusterID.Store(&id)
	d.s.runAsync(func() {
		if err := (identity{d.s.cfg.ID, id}).write(d.fs, d.path); err != nil {
			d.s.logger.Warn("cannot store the cluster ID; it will be learned again at the next start", "broker", d.s.cfg.ID, "error", err)
		}
	})
}

// ClusterID returns the cluster ID in Kafka's format, or "" if this broker does not know it yet.
func (s *Service) ClusterID() string {
	if id := s.dir.clusterID.Load(); id != nil {
		return *id
	}
	return ""
}
