package node

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"logbook/engine/failure"
	"logbook/engine/internal/fault"
	"logbook/engine/topic"
	"logbook/engine/vfs"
)

// topicDirs keeps two topics, such as "Pay" and "pay", from sharing one directory on a case-insensitive file system. A
// directory normally belongs to the topic whose name matches it exactly.
type topicDirs struct {
	fs   vfs.FS
	root string

	mu        sync.Mutex
	spellings map[string]string // topic name to on-disk name, for directories known to exist
	// borrowers maps a directory name to the topic stored in it, where the two differ in case. Older releases could create
	// the topic "pay" in a leftover directory named "Pay". Such a topic owns the directory until the topic is deleted.
	borrowers map[string]string
}

func newTopicDirs(fsys vfs.FS, root string) *topicDirs {
	return &topicDirs{fs: fsys, root: root, spellings: map[string]string{}, borrowers: map[string]string{}}
}

// nameOnDisk returns the actual spelling of a topic's directory, or name if the directory does not exist.
func (t *topicDirs) nameOnDisk(name string) (string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.spellings[name]; ok {
		return known, nil
	}
	if !t.mayExist(filepath.Join(t.root, name)) {
		return name, nil
	}
	variant := strings.ToUpper(name)
	if variant == name {
		variant = strings.ToLower(name)
	}
	// If both "pay" and "PAY" appear to exist, they may be one directory on a case-insensitive file system. List the
	// parent directory to find the real spelling.
	if variant != name && t.mayExist(filepath.Join(t.root, variant)) {
		all, err := t.fs.ReadDir(t.root)
		if err != nil {
			return "", err
		}
		i := slices.IndexFunc(all, func(dir string) bool { return strings.EqualFold(dir, name) })
		if i >= 0 && !slices.Contains(all, name) {
			return all[i], nil
		}
	}
	t.spellings[name] = name
	return name, nil
}

func (t *topicDirs) mayExist(dir string) bool {
	_, err := t.fs.ReadDir(dir)
	return !errors.Is(err, fs.ErrNotExist)
}

// owner returns the topic that owns the directory that name resolves to.
func (t *topicDirs) owner(name string) (string, error) {
	dir, err := t.nameOnDisk(name)
	t.mu.Lock()
	defer t.mu.Unlock()
	if borrower, ok := t.borrowers[dir]; ok {
		return borrower, err
	}
	return dir, err
}

// create creates a topic's directory. It fails if the name collides with another topic's.
func (t *topicDirs) create(name string) error {
	// Reject a name such as "__Groups" if the file system ignores case, because it would take the directory of the
	// internal topic "__groups". Looking up the topics directory in upper case shows whether case is ignored.
	upperRoot := filepath.Join(filepath.Dir(t.root), strings.ToUpper(TopicsDir))
	if lower := strings.ToLower(name); lower != name && topic.Reserved(lower) && t.mayExist(upperRoot) {
		return t.conflictError(name, lower)
	}
	t.mu.Lock()
	_, exists := t.spellings[name]
	t.mu.Unlock()
	if !exists {
		if err := t.fs.MkdirAll(filepath.Join(t.root, name)); err != nil {
			return err
		}
	}
	return t.checkOwner(name)
}

// checkOwner fails if name resolves to another topic's directory.
func (t *topicDirs) checkOwner(name string) error {
	owner, err := t.owner(name)
	if err == nil && owner != name {
		return t.conflictError(name, owner)
	}
	return err
}

// adopt makes an existing topic the owner of its directory if the two names differ in case, such as the topic "pay"
// stored in "Pay". It does nothing if another topic is spelled exactly like the directory.
func (t *topicDirs) adopt(name string, topicExists func(name string) bool) {
	dir, err := t.nameOnDisk(name)
	if err != nil || dir == name || topicExists(dir) {
		return // a lookup error can be ignored here, because the later ownership check (checkOwner) reports it
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, taken := t.borrowers[dir]; !taken {
		t.borrowers[dir], t.spellings[name] = name, dir
	}
}

func (t *topicDirs) forget(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	dir := t.spellings[name]
	delete(t.borrowers, dir)
	delete(t.spellings, dir)
	delete(t.spellings, name)
}

var errNameConflict = fault.New(failure.BadRequest, fault.InvalidTopicException,
	"node: topic names differ only in case")

func (t *topicDirs) conflictError(name, owner string) error {
	return fmt.Errorf("%w: %q would share the directory of %q, "+
		"because the file system of %s ignores case; choose another name",
		errNameConflict, name, owner, t.root)
}
