package watch

// expect has the watchers of t woken once the log may have reached a position.
func (h *Hub) expect(t *topic, position uint64) {
	h.mu.Lock()
	h.expecting[t] = struct{}{}
	h.expected.Store(true)
	h.mu.Unlock()
	if h.config.Table.Position() >= position { // the observer may have seen that record already
		h.advanced()
	}
}

// advanced has the watchers that expect a position woken, when all that is appended is durable.
func (h *Hub) advanced() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for t := range h.expecting {
		h.markDirty(t)
	}
	clear(h.expecting)
	h.expected.Store(false)
}

// A Goal asks a running watch for a Reached event as soon as the log has a position. Only the latest
// position counts, and a change of leader may lose it.
type Goal chan uint64

// NewGoal returns a Goal without a position.
func NewGoal() Goal { return make(Goal, 1) }

// Set does not block. Its calls must not overlap.
func (g Goal) Set(position uint64) {
	select {
	case <-g:
	default:
	}
	g <- position
}
