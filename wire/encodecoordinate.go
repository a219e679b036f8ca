package wire

// Coordination is a request about locks or mailboxes, as a client makes it. Its names
// and its ID must have passed CheckKey. Times are in ms, from 1 to MaxTime.
type Coordination struct {
	Op     Op       // Lock, Renew, Unlock, Fence, Send, Receive, Take, Ack or Lease
	Names  []string // the lock or the mailbox; up to MaxLocks for Lock
	Number uint64   // the fence, or the number of the message
	Token  uint64   // Ack, Lease
	TTL    int64    // Lock, Renew, Take, Lease: the lease; for Lease, 0 gives the message back
	Wait   int64    // Lock, Receive, Take; may be 0
	ID     string   // Lock, Send; may be empty
	Body   []byte   // Send
}

// AppendCoordination asks for what c says. The reply is one of those from ReplyLocked
// to ReplyMessage, ReplyLease or ReplyBusy.
func (d Dialect) AppendCoordination(dst []byte, c *Coordination) []byte {
	if dst = append(dst, c.Op.String()...); len(c.Names) > 1 {
		dst = appendNumber(append(dst, "all"...), uint64(len(c.Names)))
	}
	for _, name := range c.Names {
		dst = append(append(dst, ' '), name...)
	}
	switch c.Op {
	case Renew, Unlock, Fence, Ack, Lease:
		dst = appendNumber(dst, c.Number)
	case Send:
		dst = appendNumber(dst, uint64(len(c.Body)))
	}
	switch c.Op {
	case Lock, Renew, Take:
		dst = appendNumber(dst, uint64(c.TTL))
	case Ack:
		dst = appendNumber(dst, c.Token)
	case Lease:
		dst = appendNumber(dst, c.Token)
		dst = appendNumber(dst, uint64(c.TTL))
	}
	switch c.Op {
	case Lock, Receive, Take:
		dst = appendNumber(dst, uint64(c.Wait))
	}
	if c.ID != "" {
		dst = append(append(dst, ' '), c.ID...)
	}
	dst = append(dst, "\r\n"...)
	if c.Op == Send {
		dst = d.appendBody(dst, c.Body)
	}
	return dst
}

// AppendLocks asks for a ReplyLock for each lock that is held whose name begins with
// prefix, and ReplyEnd.
func (d Dialect) AppendLocks(dst []byte, prefix string) []byte {
	if prefix == "" {
		return appendLine(dst, "locks")
	}
	return appendLine(dst, "locks ", prefix)
}

// AppendMailboxes asks for a ReplyMailbox for each mailbox whose name begins with prefix, and ReplyEnd.
func (d Dialect) AppendMailboxes(dst []byte, prefix string) []byte {
	if prefix == "" {
		return appendLine(dst, "mailboxes")
	}
	return appendLine(dst, "mailboxes ", prefix)
}
