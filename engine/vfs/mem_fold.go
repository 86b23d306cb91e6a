package vfs

import (
	"path/filepath"
	"strings"
)

// resolve implements case-insensitive lookup (FoldCase). It rewrites each existing element of the path to the case
// with which it was created. m.mu must be held.
func (m *Mem) resolve(path string) string {
	if !m.FoldCase {
		return path
	}
	path = filepath.Clean(path)
	parent, base := filepath.Dir(path), filepath.Base(path)
	if parent == path {
		return path
	}
	parent = m.resolve(parent)
	if d := m.dirs[parent]; d != nil && d.current[base] == nil {
		for name := range d.current {
			if strings.EqualFold(name, base) {
				base = name
			}
		}
	}
	return filepath.Join(parent, base)
}
