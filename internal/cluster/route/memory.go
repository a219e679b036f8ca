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

// A waiter holds no memory for its message. So that bursts keep their order and fill no mailbox, large
// messages may exceed the limits of both nodes by these amounts, in bytes.
const (
	leaderSlack = 16 << 20 // for a channel
	senderSlack = 8 << 20  // beyond the budget
)

// overloaded implements SenderConfig.Overloaded.
func (r *Router) overloaded() bool {
	b := r.config.Budget
	return b.Used() > b.Limit()+senderSlack
}

// allowWaiter is store.Result.Allowed for a request that waits for a lock or a message. A large message
// that either node cannot bear stays in its mailbox, and the window is refused. It comes back as a new
// request, for which its node gets memory first.
func (j *job) allowWaiter() bool {
	ch, c := j.channel, j.req.Lock
	if size := int64(len(c.Answer.Body)); c.Waits && size > baseAllowance {
		j.declined = ch.overloaded.Load() || ch.size() >= max(leaderSlack, int64(ch.leader.config.Limit))
		ch.held.Add(size - j.message)
		j.message = size
	}
	return !j.declined && ch.valid()
}
