package service

import "logbook/engine/topic"

// checkPartitioner rejects the crc32 partitioner unless every broker is known to be newer than release 1.1, which does
// not support it.
func (s *Service) checkPartitioner(name string) error {
	if name != topic.CRC32.Name() {
		return nil
	}
	for _, id := range s.view.Load().brokers {
		// Only releases after 1.1 send a transaction version in their handshake, so a nonzero version identifies an upgraded
		// broker.
		if version, known := s.transactionVersions.Load(id); id != s.cfg.ID && (!known || version.(int) == 0) {
			return badRequest("the crc32 partitioner requires every broker to run release 1.2 or later; start or upgrade broker %d", id)
		}
	}
	return nil
}
