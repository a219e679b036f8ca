package route

import (
	"slices"

	"weensydb/internal/backend"
)

// The channels of a cluster grow with the square of its shards, and their heartbeats are most of its idle load.
// An idle channel of another shard therefore skips one heartbeat for every channelsPerSkip, up to maxSkips in a row.
const channelsPerSkip, maxSkips = 10, 2

// Tick sends heartbeats, and ends the channels whose lease has expired. It is called ten times per lease.
func (l *Leader) Tick() {
	l.mu.Lock()
	defer l.mu.Unlock()
	heartbeat := appendMessage(nil, heartbeatKind, uint64(l.config.Now()))
	toMembers := l.appendIndexed(heartbeat)
	l.ticks++
	skips := min(len(l.channels)/channelsPerSkip, maxSkips)
	skipIdle := l.ticks%(skips+1) != 0
	for _, ch := range l.channels {
		ch.chargeLocked() // its link has sent bytes meanwhile
		used := ch.used.Swap(false)
		switch {
		case ch.ended:
			ch.endLocked()
		case !ch.valid():
			ch.endLocked()
		case ch.foreign && skipIdle && !used && ch.idleLocked():
		case ch.foreign:
			c := backend.Codec{Data: slices.Clone(heartbeat)}
			backend.Number(&c, new(l.config.Commit()))
			ch.link.Urgent(c.Data)
		default:
			ch.link.Urgent(toMembers)
		}
	}
}

// maxIndexed limits the prefixes in a heartbeat.
const maxIndexed = 64

// appendIndexed adds the indexed prefixes to a heartbeat, after the number that only foreign nodes read.
func (l *Leader) appendIndexed(heartbeat []byte) []byte {
	if l.config.Indexed == nil {
		return heartbeat
	}
	prefixes := l.config.Indexed()
	if len(prefixes) == 0 {
		return heartbeat
	}
	c := backend.Codec{Data: append(slices.Clone(heartbeat), 0)}
	backend.List(&c, &prefixes, maxIndexed, c.String)
	return c.Data
}

// idleLocked reports whether an open channel owes no answer.
func (ch *Channel) idleLocked() bool {
	return ch.running == 0 && len(ch.answers) == 0 && ch.link.Backlog() == 0
}

// keepIndexed decodes the rest of a heartbeat; see Leader.appendIndexed.
func (s *Sender) keepIndexed(rest *backend.Codec) {
	if len(rest.Data) == 0 || s.config.KeepIndexed == nil {
		return
	}
	var prefixes []string
	backend.List(rest, &prefixes, maxIndexed, rest.String)
	if !rest.Bad {
		s.config.KeepIndexed(prefixes)
	}
}
