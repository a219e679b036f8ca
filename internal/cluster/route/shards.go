package route

import (
	"bytes"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A Shard is the part of a leader that deals with other shards; see package shard.
type Shard interface {
	// Execute replaces that of the engine for the requests of channels.
	Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool

	// Handle answers a Message. The reply waits for the round.
	Handle(message []byte) (reply []byte, round uint64)

	// Slow reports whether Handle would hold up a channel.
	Slow(message []byte) bool
}

// A shardEngine is an Engine whose requests pass through a Shard.
type shardEngine struct {
	Engine
	shard Shard
}

func (e shardEngine) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	return e.shard.Execute(req, res, t)
}

// Message passes a message to Shard.Handle on the leader, possibly more than once. done gets the
// reply, or nil if there was no leader, and must not block.
func (r *Router) Message(message []byte, done func(reply []byte)) {
	r.sender.Call(append(append(make([]byte, 0, 1+len(message)), messageCall), message...), done)
}

// message answers a Message. A leader that resigns leaves it to its successor.
func (s *callServer) message(number uint64, message []byte) {
	service := s.service
	if len(message) <= frameSize { // a larger one may be kept
		message = bytes.Clone(message)
	}
	handle := func() {
		if !service.term.Stopped() {
			reply, round := service.shard.Handle(message)
			s.channel.Reply(number, reply, round)
		}
	}
	switch {
	case service.shard == nil:
		s.channel.End()
	case service.shard.Slow(message):
		s.router.spawn(func() {
			budget := service.config.Budget
			budget.Force(int64(len(message)))
			defer budget.Refund(int64(len(message)))
			if s.awaitRoom() && service.users.Enter() {
				defer service.users.Leave()
				handle()
			}
		})
	default:
		handle()
	}
}

// Announce is Leader.Announce for this node's Leader, and for its later ones.
func (r *Router) Announce(catalog []byte) {
	r.announcing.Lock()
	defer r.announcing.Unlock()
	r.catalog = catalog
	if s := r.service.Load(); s != nil {
		s.Announce(catalog)
	}
}

// Announce passes a catalog to SenderConfig.Catalog on all channels, present and future, ahead of
// all later answers.
func (l *Leader) Announce(catalog []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.catalog = catalog
	for _, ch := range l.channels {
		if !ch.ended {
			sendCatalog(ch.link, catalog)
		}
	}
}

// sendCatalog sends pieces, because an answer could overtake a large message.
func sendCatalog(link Link, catalog []byte) {
	for len(catalog) > 0 {
		n := min(len(catalog), frameSize/2)
		link.Send(appendMessage(nil, catalogKind, uint64(len(catalog)-n)), catalog[:n])
		catalog = catalog[n:]
	}
}

// maxCatalog limits a catalog, in bytes.
const maxCatalog = 1 << 20

func (l *Line) receiveCatalog(piece []byte, left uint64) {
	accept := l.sender.config.Catalog
	if accept == nil || len(l.catalog)+len(piece) > maxCatalog {
		l.Lose()
	} else if l.catalog = append(l.catalog, piece...); left == 0 {
		accept(l.catalog)
		l.catalog = nil
	}
}
