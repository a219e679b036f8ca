package route

import (
	"context"
	"math"
	"net"
	"slices"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/netconn"
)

// NewForeign returns the Router to a Raft group of which this node is no member. It looks for the
// leader at the addresses from SetAddresses, and reads the group's log through that leader. dial opens a
// connection to AcceptForeign. Of c, it ignores Dial, Commit, Term, Entries and Force.
func NewForeign(c Config, dial func(ctx context.Context, address string) (net.Conn, error)) *Router {
	c.Commit, c.Entries, c.Term = nil, nil, func() uint64 { return 0 }
	r := newRouter(c)
	r.FailFast()
	r.running.Go(func() {
		for r.life.Err() == nil {
			if !r.Connected() {
				r.search(dial)
				continue
			}
			select {
			case <-r.redial:
			case <-r.life.Done():
			}
		}
	})
	return r
}

// SetAddresses names the members of a foreign group. It does not block.
func (r *Router) SetAddresses(addresses []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(addresses, r.addresses) {
		r.addresses = addresses
		r.announceLocked()
	}
}

// search asks all members for a channel, until one grants it or the addresses change. Each is asked
// at its own pace, so that a silent one delays no other.
func (r *Router) search(dial func(context.Context, string) (net.Conn, error)) {
	r.mu.Lock()
	addresses := r.addresses
	ctx, found := context.WithCancel(r.changed)
	r.mu.Unlock()
	defer found()
	var attempts sync.WaitGroup
	for _, address := range addresses {
		attempts.Go(func() {
			for pause := retryPause; ctx.Err() == nil; pause = min(2*pause, r.config.Timeout/4) {
				if r.open(ctx, address, func(ctx context.Context) (net.Conn, error) { return dial(ctx, address) }) {
					found()
				}
				chans.Sleep(ctx, pause)
			}
		})
	}
	<-ctx.Done()
	attempts.Wait()
}

// foreignWait replaces acceptWait for a node of another group, which asks all members during an election.
const foreignWait = time.Second

// AcceptForeign takes over a connection from a Router of NewForeign.
func (r *Router) AcceptForeign(conn net.Conn) {
	if !r.spawn(func() { r.accept(conn, r.config.Timeout, true) }) {
		netconn.Raw(conn).Close()
	}
}

// fetchLocked asks the leader for the entries that the lost channels need next, one batch at a time. Advance must not
// wait for them, because it has to notice if the current channel falls silent too.
func (s *Sender) fetchLocked() {
	from := uint64(math.MaxUint64)
	for _, l := range s.lines {
		if l.settling != nil {
			from = min(from, l.settling.next)
		}
	}
	needed := from != math.MaxUint64
	if s.fetch != nil {
		s.fetch.abandoned = !needed
	} else if needed && s.current != nil {
		question := backend.Codec{Data: []byte{entriesCall}}
		backend.Number(&question, &from)
		s.fetch = &Flight{body: question.Data, call: func(answer []byte) { s.receiveEntries(from, answer) }}
		s.queue = append(s.queue, s.fetch)
	}
}

// receiveEntries takes the answer to fetchLocked. A channel that was lost meanwhile may need earlier entries first.
func (s *Sender) receiveEntries(from uint64, answer []byte) {
	var entries []Entry
	c := backend.Decoder(answer)
	codeEntries(&c, &entries)
	s.mu.Lock()
	defer s.unlock()
	s.fetch = nil
	for _, l := range s.lines {
		if !c.Bad && l.settling != nil && from <= l.settling.next {
			l.learnAll(entries)
		}
	}
}

// entries answers Sender.fetchLocked. They are committed, and so need no round.
func (s *callServer) entries(number uint64, question backend.Codec) {
	var from uint64
	backend.Number(&question, &from)
	s.router.spawn(func() {
		if !s.awaitRoom() {
			return
		}
		entries, size := s.router.config.Entries(from), 0
		if i := slices.IndexFunc(entries, func(e Entry) bool { size += len(e.Notes); return size > 4*maxNotes }); i >= 0 {
			entries = entries[:i+1]
		}
		var c backend.Codec
		codeEntries(&c, &entries)
		s.channel.Reply(number, c.Data, 0)
	})
}

func codeEntries(c *backend.Codec, entries *[]Entry) {
	backend.List(c, entries, math.MaxInt, func(e *Entry) {
		backend.Number(c, &e.Index)
		backend.Number(c, &e.Term)
		c.Bytes(&e.Notes)
		c.Flags(&e.Opaque)
	})
}
