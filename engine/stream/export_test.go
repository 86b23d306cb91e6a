package stream

// PositionOf returns the offset at which a reader continues in p.
func PositionOf(r Reader, p Partition) int64 {
	m, ok := r.(*Member)
	if !ok {
		return r.(*Consumer).Position()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.owned[p].position
}
