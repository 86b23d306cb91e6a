package web

import (
	"crypto/sha256"
	"encoding/json"
	"sync"

	"logbook/engine/wire"
)

// maxRememberedProduces is how many of the latest keyed produce requests a broker remembers.
const maxRememberedProduces = 10_000

// produceHistory makes a repeated produce request store nothing. A browser repeats a request
// without telling the page, even a POST, if a reused connection closes before the response.
type produceHistory struct {
	mu      sync.Mutex
	results map[[sha256.Size]byte]func() (wire.ProduceReply, error)
	order   [][sha256.Size]byte // the keys of results, oldest first
}

// once calls produce, unless the user has sent the same request before. It then waits for that
// request, and returns its result.
func (h *produceHistory) once(user string, q *produceQuery, produce func() (wire.ProduceReply, error)) (wire.ProduceReply, error) {
	request, err := json.Marshal([]any{user, q})
	if err != nil {
		return wire.ProduceReply{}, err
	}
	key := sha256.Sum256(request)

	h.mu.Lock()
	result := h.results[key]
	if result == nil {
		result = sync.OnceValues(produce)
		h.add(key, result)
	}
	h.mu.Unlock()

	return result()
}

func (h *produceHistory) add(key [sha256.Size]byte, result func() (wire.ProduceReply, error)) {
	if h.results == nil {
		h.results = map[[sha256.Size]byte]func() (wire.ProduceReply, error){}
	}
	if len(h.order) == maxRememberedProduces {
		delete(h.results, h.order[0])
		h.order = h.order[1:]
	}

	h.results[key] = result
	h.order = append(h.order, key)
}
