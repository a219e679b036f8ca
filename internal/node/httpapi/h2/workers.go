package h2

// workers is the part of a Conn that runs its handlers and writes its output. A worker is a goroutine that serves
// queued streams until none is left, and then flushes. Most handlers do not wait, so one worker usually serves all
// the streams of a read, and grows its stack only once. In case a handler does wait, a worker first makes sure
// that another is on its way to do whatever else remains.
//
// The Conn's mutex guards it, and the callers of all methods but work hold that.
type workers struct {
	head, tail *Stream
	queued     int
	served     int  // streams since the last write
	summoned   bool // a worker was started, and has not begun yet
}

// maxQueued is how many streams are read before the workers get a turn, and served before their replies are
// written. A longer backlog belongs in the socket, where streamLimit notices it.
const maxQueued = 64

func (c *Conn) enqueue(s *Stream) {
	if c.head == nil {
		c.head = s
	} else {
		c.tail.next = s
	}
	c.tail = s
	c.queued++
	c.summon()
	if c.queued >= maxQueued {
		c.yield()
	}
}

func (c *Conn) dequeue() *Stream {
	s := c.head
	c.head, s.next = s.next, nil
	c.queued--
	c.served++
	if c.head == nil {
		c.tail = nil
	}
	return s
}

func (c *Conn) summon() {
	if !c.summoned {
		c.summoned = true
		go c.work()
	}
}

// flushSoon has the output written by another goroutine.
func (c *Conn) flushSoon() {
	if !c.flushing {
		c.summon()
	}
}

func (c *Conn) work() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.summoned = false
	for c.head != nil {
		if !c.flushing && !c.closed && (c.served >= maxQueued || c.pending() >= maxBatch) {
			c.summon()
			break
		}
		s := c.dequeue()
		if c.head != nil {
			c.summon()
		} else if c.pending() > 0 || c.limit.isStale(len(c.streams)) {
			c.flushSoon()
		}
		c.mu.Unlock()
		s.serve()
		c.mu.Lock()
	}
	c.flush()
}
