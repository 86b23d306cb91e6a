package coordinator

var protocolNames = [...]string{nativeProtocol: "native", classicProtocol: "classic", consumerProtocol: "consumer", shareProtocol: "share"}

// generations holds a group's generation or epoch in each protocol.
type generations [len(protocolNames)]int32

func (h *hostedGroup) generations() generations {
	return generations{
		nativeProtocol: h.machine.Generation(), classicProtocol: h.classic.Generation(), consumerProtocol: h.consumer.Epoch(), shareProtocol: h.share.Epoch(),
	}
}

// logRebalance logs one line if the group has started a new generation since the last call.
func (h *hostedGroup) logRebalance() {
	current := h.generations()
	for p, generation := range current {
		if generation > h.logged[p] {
			members := len(h.nativeMembers()) + len(h.classic.Members()) + len(h.consumer.Members()) + len(h.share.Members())
			h.sh.s.logger.Info("group rebalanced", "group", h.name, "protocol", protocolNames[p], "generation", generation, "members", members)
		}
	}
	h.logged = current
}
