package server

import (
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/lockcheck"
)

// A loop is a goroutine that drives many connections, each for a turn at a time.
// Nothing that it calls may block.
//
// It goes round: sockets that became ready, connections that were woken, some of
// those that had more to do when their turn ended, those whose time is over. It
// waits only if there is none of these.
type loop struct {
	server *Server
	poller *poller
	began  time.Time
	size   atomic.Int32 // how many connections it has

	mu        lockcheck.Mutex // guards the rest of this block, and sock.woken
	woken     []*sock
	taken     []*sock // woken's other array
	asleep    bool    // whoever wakes somebody has to end the wait
	over      bool    // it is to end
	acceptors []*acceptor

	pool       sessionPool
	round      round
	hold       hold
	vector     vector
	sendQueues sendQueues
	socks      []*sock // by descriptor
	eager      []*sock // that can go on at once, in the order of their turns
	efforts    int     // since other goroutines could run
	events     int     // of connections, since the last accept

	clock    time.Duration // since began; 0: not asked for in this round
	drainAt  time.Duration // when the server stops: until then it waits for input
	trimAt   time.Duration // when to trim the pool; 0: it has no surplus
	scanned  time.Duration // since began: when the latest turn of a scan ended
	draining bool          // only what has arrived is read

	idle, requests, writes, lingers, blinds countdown
	rubbish                                 [16 << 10]byte // what is read after the end
	plaintext                               [tlsPiece]byte // see tlsSocket.send
}

// effortPerYield is after how many turns, or pages of memory read or written, a loop
// that never waits lets other goroutines run, such as the log's writer. Where some
// have more to do than fits a turn, it does so after each round.
const effortPerYield = 100

func newLoop(s *Server) (*loop, error) {
	p, err := openPoller(s.env.Dedicated && s.env.Cache)
	if err != nil {
		return nil, err
	}
	l := &loop{server: s, poller: p, began: epoch, pool: sessionPool{env: &s.env}, round: newRound()}
	return l, nil
}

func (l *loop) run() {
	defer l.poller.close()
	defer l.pool.close()
	defer l.round.closeRing()
	for over := false; !over; {
		l.clock = 0
		events := l.wait()
		woken, ended := l.takeWoken()
		l.serve(l.sift(events))
		l.heed(woken)
		l.goOn()
		l.expire()
		l.trimPool()
		over = ended
	}
}

// sift handles the events of the timer and the listeners, and returns those of the connections.
func (l *loop) sift(events []syscall.EpollEvent) []syscall.EpollEvent {
	rest := events[:0]
	for _, e := range events {
		switch {
		case e.Fd >= 0:
			rest = append(rest, e)
		case e.Fd == timerEvent:
			l.timerExpired()
		default:
			l.accept(e.Fd)
		}
	}
	l.events += len(rest)
	return rest
}

// eagerPerRound is how many connections that always have more to do can come before
// one that has something to do now and then.
const eagerPerRound = 4

// goOn gives those a turn who have waited longest for another. A scan ends the round, because it
// examines a whole bucket, whose size grows with the Table.
func (l *loop) goOn() {
	served := 0
	for _, c := range l.eager[:min(len(l.eager), eagerPerRound)] {
		c.eager = false
		served++
		if isScanning(c.session) {
			l.scan(c)
			break
		}
		l.turn(c)
	}
	l.eager = l.eager[:copy(l.eager, l.eager[served:])]
}

// scan gives c one turn, and further ones for a share of the time in which the loop
// has not scanned. With one turn in each round, a scan of a saturated server would take minutes.
func (l *loop) scan(c *sock) {
	start := time.Since(l.began)
	end := start + backend.ScanShare(start-l.scanned)
	l.turn(c)
	for c.eager && isScanning(c.session) && time.Since(l.began) < end {
		c.eager = false
		l.eager = l.eager[:len(l.eager)-1] // its turn has put it there
		l.turn(c)
	}
	l.scanned = time.Since(l.began)
}

// trimPool trims the pool once in a trimInterval, for as long as it has a surplus.
func (l *loop) trimPool() {
	if l.trimAt != 0 && l.now() >= l.trimAt {
		l.pool.trim()
		l.trimAt = 0
	}
	if l.trimAt == 0 && l.pool.surplus() > 0 {
		l.trimAt = l.now() + trimInterval
	}
}

// now returns the time since began. It is the same during a round.
func (l *loop) now() time.Duration {
	if l.clock == 0 {
		l.clock = time.Since(l.began)
	}
	return l.clock
}

// wait returns what has happened to sockets. It waits if nobody has anything to do.
func (l *loop) wait() []syscall.EpollEvent {
	if len(l.eager) > 0 {
		l.yield()
		return l.poller.poll()
	}
	// Interrupts end the wait also if they come before it, but not before this.
	holding := l.poller.blocks.Load()
	if !holding {
		l.poller.setDeadline(l.began, l.nextDue())
	}
	switch {
	case !l.fallAsleep():
		return l.poller.poll()
	case holding:
		return l.block()
	}
	return l.park()
}

func (l *loop) yield() {
	l.efforts = 0
	runtime.Gosched()
}

// fallAsleep reports false if somebody has been woken.
func (l *loop) fallAsleep() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = len(l.woken) == 0 && !l.over
	return l.asleep
}

// takeWoken returns who was woken, and whether the loop is to end.
func (l *loop) takeWoken() (woken []*sock, over bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = false
	woken = l.woken
	l.woken, l.taken = l.taken[:0], woken
	for _, c := range woken {
		c.woken = false
	}
	return woken, l.over
}

// post gives c a turn soon. It may be called from any goroutine. Of many calls one
// ends the loop's wait.
func (l *loop) post(c *sock) {
	l.mu.Lock()
	if c.woken {
		l.mu.Unlock()
		return
	}
	c.woken = true
	l.woken = append(l.woken, c)
	asleep := l.asleep
	l.asleep = false
	l.mu.Unlock()
	if asleep {
		l.poller.interrupt()
	}
}

// arrive is post for a connection that is new to the loop.
func (l *loop) arrive(c *sock) {
	l.adopt(c)
	l.post(c)
}

// adopt counts a new connection, and lets it be woken.
func (l *loop) adopt(c *sock) {
	l.size.Add(1)
	l.mu.Lock()
	c.woken = false
	l.mu.Unlock()
}

// end has the loop end, which has no connections any more.
func (l *loop) end() {
	l.mu.Lock()
	l.over = true
	l.mu.Unlock()
	l.poller.interrupt()
}
