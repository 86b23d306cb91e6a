package runner

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// errCommit marks a commit that Logbook's clients have refused, since its log is not the
// test's own. Package engine/internal/commitguard describes the files through which they know.
var errCommit = errors.New("a commit was refused")

// guardCommits makes Logbook's clients refuse to change the offsets in any log but the test's own.
func (k *kernel) guardCommits() error {
	if k.paths.InPlace {
		return nil
	}

	k.env = append(k.env, "LOGBOOK_TEST_SCRATCH="+k.scratch)
	if k.ephemeralBrokers {
		k.env = append(k.env, "LOGBOOK_TEST_EPHEMERAL_BROKERS=1")
	}
	return errors.Join(
		os.WriteFile(filepath.Join(k.scratch, "started"), nil, 0o600),
		os.Mkdir(filepath.Join(k.scratch, "brokers"), 0o755))
}

// takeRefusal returns an error if a commit has been refused since the last call.
func (k *kernel) takeRefusal() error {
	name := filepath.Join(k.scratch, "refusals")
	message, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(errCommit, errors.New(string(message)), err, os.Remove(name))
}
