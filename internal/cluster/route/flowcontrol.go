package route

import "weensydb/internal/backend"

// A waiter holds no memory for its message. So that bursts keep their order and fill no mailbox, large
// messages may exceed the limits by these amounts, in bytes.
const (
	maxUnreceived = 12 << 20 // on their way through each channel, or LeaderConfig.Limit if that is more
	senderSlack   = 4 << 20  // beyond the budget of the waiters' node
)

// overloaded implements SenderConfig.Overloaded.
func (r *Router) overloaded() bool {
	b := r.config.Budget
	return b.Used() > b.Limit()+senderSlack
}

// An ack follows the number of an echo.
type ack struct {
	bytes      int64 // of a large answer to a waiter that has just arrived, or 0
	overloaded bool
}

func (r *ack) code(c *backend.Codec) {
	backend.Number(c, &r.bytes)
	c.Flags(&r.overloaded)
}

// takeAck reads the rest of an echo.
func (ch *Channel) takeAck(rest backend.Codec) {
	var r ack
	r.code(&rest)
	ch.overloaded.Store(r.overloaded)
	ch.unreceived.Add(-min(r.bytes, ch.unreceived.Load()))
}

// admitMessage reports whether a request that may wait gets a message of so many bytes now. Its allowance
// proves nothing, because its node releases that memory for the wait.
func (j *job) admitMessage(size int) bool {
	if size <= baseAllowance || j.message > 0 { // it is asked again if the log has no room
		return true
	}
	ch := j.channel
	inTransit := max(ch.unreceived.Load(), ch.size())
	if ch.overloaded.Load() || inTransit >= max(maxUnreceived, int64(ch.leader.config.Limit)) {
		return false
	}
	j.setMessage(int64(size))
	return true
}

// setMessage replaces the bytes that j has in Channel.unreceived.
func (j *job) setMessage(size int64) {
	if size != j.message {
		j.channel.unreceived.Add(size - j.message)
		j.message = size
	}
}

// ackedBytes returns what the Sender will acknowledge of a waiter's answer.
func (j *job) ackedBytes() int64 {
	_, _, body := parseMessage(j.out.Data)
	if len(body.Data) <= baseAllowance {
		return 0
	}
	return int64(len(body.Data))
}

// allowWaiter is store.Result.Allowed for a request that may wait. A message that is not admitted stays in
// its mailbox, and the window is refused. It comes back as a new request, for which its node gets memory first.
func (j *job) allowWaiter() bool {
	c := j.req.Lock
	j.declined = c.Waits && !j.admitMessage(len(c.Answer.Body))
	return !j.declined && j.channel.valid()
}
