package disk

// SectorBytes is the smallest unit that a real disk writes atomically.
const SectorBytes = 512

// SectorSize returns the unit in which a power failure keeps or loses f's unsynced bytes; see vfs.File.
func SectorSize(f File) int {
	if s, ok := f.(interface{ SectorSize() int }); ok {
		if size := s.SectorSize(); size > 0 {
			return size
		}
	}
	return SectorBytes
}
