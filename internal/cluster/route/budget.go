package route

// A leader charges what its channels hold to the node's buffer budget. It cannot wait for memory, since
// all clients of a node share a channel. It refuses large windows and values instead, and the other
// node sends those again.

// Crowded reports whether the channel holds as much memory as it may.
func (ch *Channel) Crowded() bool { return ch.crowdedWithout(0) }

// crowdedWithout is Crowded apart from so many bytes. While the budget is used up, a channel may still
// hold one large message.
func (ch *Channel) crowdedWithout(own int64) bool {
	c, size := &ch.leader.config, ch.size()-own
	return size >= int64(c.Limit) || size > frameSize && c.Budget.Exhausted()
}

// size returns the bytes that ch holds, apart from the jobs that wait for another client.
func (ch *Channel) size() int64 { return ch.held.Load() + int64(ch.link.Backlog()) }

// chargeLocked brings the charges of ch and of the waiting jobs up to date.
func (ch *Channel) chargeLocked() {
	l := ch.leader
	var size int64
	if !ch.ended {
		size = ch.size()
	}
	l.recharge(&ch.charged, size)
	if !l.closed {
		l.recharge(&l.charged, l.queued.Load())
	}
}

// recharge replaces a charge. It rounds down to whole frames, so that small messages cost no atomic write.
func (l *Leader) recharge(charged *int64, size int64) {
	size -= size % frameSize
	if size != *charged {
		l.config.Budget.Force(size - *charged)
		*charged = size
	}
}
