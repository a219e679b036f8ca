package wire

// Coordination is a request about locks or mailboxes, as a client makes it. Its names
// and its ID must have passed CheckKey. Times are in ms, from 1 to MaxTime.
type Coordination struct {
	Op     Op       // Lock, Renew, Unlock, Fence, Send, Receive, Take, Ack, Lease, Claim, Release, Peek, Reserve, Yield, Purge, After or NoLimit
	Names  []string // the lock or the mailbox; up to MaxLocks for Lock, and none for After and NoLimit
	Number uint64   // the fence, or the number of the message; for Peek, the number to look after; for Reserve, it may be 0
	Token  uint64   // Ack, Lease, Release, Yield
	TTL    int64    // the lease, or the delay of Release, Yield and After; for Lease, 0 gives the message back
	Wait   int64    // Lock, Receive, Take, Claim, Reserve; may be 0
	ID     string   // Reserve; Lock and Send, where it may be empty
	Body   []byte   // Send
	Retry  bool     // Reserve without a Number: an earlier request with this ID may still arrive
}

// AppendCoordination asks for what c says. The reply is one of those from ReplyLocked
// to ReplyMessage, ReplyLease, ReplyReleased, ReplyPeeked, ReplyPurged or ReplyBusy; for After and NoLimit, ReplyOK.
func (d Dialect) AppendCoordination(dst []byte, c *Coordination) []byte {
	if c.Op == Purge {
		return d.AppendPurgeMessage(dst, c.Names[0], c.Number)
	}
	if dst = append(dst, c.Op.String()...); len(c.Names) > 1 {
		dst = appendNumber(append(dst, "all"...), uint64(len(c.Names)))
	}
	for _, name := range c.Names {
		dst = append(append(dst, ' '), name...)
	}
	switch c.Op {
	case Renew, Unlock, Fence, Ack, Lease, Release, Yield, Peek:
		dst = appendNumber(dst, c.Number)
	case Send:
		dst = appendNumber(dst, uint64(len(c.Body)))
	}
	switch c.Op {
	case Lock, Renew, Take, Claim, Reserve, After:
		dst = appendNumber(dst, uint64(c.TTL))
	case Ack:
		dst = appendNumber(dst, c.Token)
	case Lease, Release, Yield:
		dst = appendNumber(dst, c.Token)
		dst = appendNumber(dst, uint64(c.TTL))
	}
	switch c.Op {
	case Lock, Receive, Take, Claim, Reserve:
		dst = appendNumber(dst, uint64(c.Wait))
	}
	if c.ID != "" {
		dst = append(append(dst, ' '), c.ID...)
	}
	switch {
	case c.Op == Reserve && c.Number != 0:
		dst = appendNumber(dst, c.Number)
	case c.Op == Reserve && c.Retry:
		dst = append(dst, " retry"...)
	}
	dst = append(dst, "\r\n"...)
	if c.Op == Send {
		dst = d.appendBody(dst, c.Body)
	}
	return dst
}

// AppendListing asks for a line about each held lock or each mailbox whose name begins with prefix, and ReplyEnd.
// The lines are ReplyLock for Locks, ReplyHolder for Holders, ReplyMailbox for Mailboxes, and ReplyBacklog for Backlog
// and BacklogRetries.
func (d Dialect) AppendListing(dst []byte, op Op, prefix string) []byte {
	if prefix == "" {
		return appendLine(dst, op.String())
	}
	return appendLine(dst, op.String(), " ", prefix)
}
