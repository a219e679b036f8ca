package load

// A conn is a connection: what it has yet to send, and the replies that it awaits.
type conn struct {
	id  int32  // the poller's
	out []byte // what the socket had no room for
	in  []byte // the beginning of a line

	awaited []awaited
	next    int // of awaited

	size   int  // of the value that is coming
	left   int  // bytes of it and of its line end that have not come
	failed bool // something of the operation under way was refused

	receipt    []byte // acknowledges the job that was taken last
	deliveries int    // of the job that was claimed last; 0: the queue was empty
}

// awaited is a reply that will come, or an error in its place.
type awaited struct {
	due   int64 // of the operation that it ends, in the worker's time
	key   uint64
	skip  int32 // an error in its place is also in the place of as many after it
	reply reply
	ends  bool // the operation, or its step

	step, line uint8 // of a scripted reply
}

// await expects a reply.
func (c *conn) await(r reply, key uint64) {
	c.awaited = append(c.awaited, awaited{reply: r, key: key})
}

// together says that an error in the place of an awaited reply, from the one
// numbered first on, is in the place of all after it, too. Of an array that is
// only true before it begins.
func (c *conn) together(first int) {
	for i := first; i < len(c.awaited); i++ {
		c.awaited[i].skip = int32(len(c.awaited) - i - 1)
		if c.awaited[i].reply == array {
			return
		}
	}
}

// idle holds if no reply is awaited.
func (c *conn) idle() bool { return c.next == len(c.awaited) }
