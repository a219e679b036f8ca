package route

import (
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/group"
)

// An Entry is what a Sender needs of a committed entry of the Raft log.
type Entry struct {
	Index, Term uint64
	First       uint64 // see group.Header; 0 unless it is a round
	Notes       []byte // see Leader.Notes
	Opaque      bool   // it has records, in a format without notes
}

// NewEntry returns the Entry for e.
func NewEntry(e *pb.Entry) Entry {
	entry := Entry{Index: e.GetIndex(), Term: e.GetTerm()}
	if e.GetType() == pb.EntryNormal {
		entry.Notes, entry.Opaque = group.Notes(e.GetData())
		header, _, _ := group.ParseEntry(e.GetData())
		entry.First = header.First
	}
	return entry
}

// A settlement is the search of the log for what became of a lost channel.
type settlement struct {
	lost  time.Duration
	next  uint64 // the index of the next entry to read
	begun bool
	blind uint64 // the notes up to this index are incomplete
	mark  uint64
	final bool // all entries that can have effects of the channel have been read
}

// Lose reports that the link has failed.
func (l *Line) Lose() {
	l.sender.mu.Lock()
	defer l.sender.unlock()
	if l.settling == nil {
		l.loseLocked(false)
	}
}

// loseLocked stops using the channel. With harmless, no pending window has had an effect.
func (l *Line) loseLocked(harmless bool) {
	s, now := l.sender, l.sender.config.Now()
	l.link.Close(nil)
	if s.current == l {
		s.current, s.vacant, s.lostTerm = nil, now, l.id.Term
	}
	l.settling = &settlement{lost: now, next: l.commit}
	for _, f := range l.flights() {
		f.cancelProbeLocked()
		if f.head.placed {
			f.window.Place.SetExecuted(false)
		}
		if harmless && f.head.after != 0 { // it has not waited for a leader
			l.resolveLocked(refusalKind, f.number, nil)
		} else if harmless || !f.head.effects {
			delete(l.pending, f.number)
			s.strandLocked(f, now)
		} else if l.lease == 0 || l.heard-f.sent < 2*l.lease { // an older waiter is below the mark in any case
			l.settling.next = min(l.settling.next, f.since)
		}
	}
	s.config.Wake()
}

// flights returns those that are pending, in order.
func (l *Line) flights() []*Flight {
	return slices.SortedFunc(maps.Values(l.pending), func(a, b *Flight) int { return int(a.number - b.number) })
}

// settle reads on in the log, and decides the pending windows when that is final or time is up.
// It releases Sender.mu meanwhile.
func (l *Line) settle() {
	s, t := l.sender, l.settling
	var entries []Entry
	if s.config.Entries != nil { // otherwise receiveEntries delivers them
		s.mu.Unlock()
		entries = s.config.Entries(t.next)
		s.mu.Lock()
	}
	l.learnAll(entries)
	now := s.config.Now()
	if !t.final && now < max(l.echoed+2*l.lease, t.lost+s.wait) {
		return
	}
	for _, f := range l.flights() {
		above := f.number > t.mark && f.since >= t.blind
		if t.final && above {
			s.strandLocked(f, now)
		} else {
			s.endLocked(f, nil, backend.Unsettled)
		}
	}
	clear(l.pending)
}

// learnAll takes consecutive entries, and skips those that l has read or does not need.
func (l *Line) learnAll(entries []Entry) {
	for _, e := range entries {
		if e.Index >= l.settling.next {
			l.learn(e)
		}
	}
}

func (l *Line) learn(e Entry) {
	t := l.settling
	if !t.begun || e.Index > t.next {
		t.blind = e.Index - 1
	}
	if t.begun, t.next, t.final = true, e.Index+1, t.final || e.Term > l.id.Term; e.Term != l.id.Term {
		return
	}
	for c := backend.Decoder(e.Notes); len(c.Data) > 0; {
		var sequence uint64
		var message []byte
		backend.Number(&c, &sequence)
		c.Bytes(&message)
		switch k, number, rest := parseMessage(message); {
		case c.Bad:
			e.Opaque = true
		case sequence != l.id.Sequence:
		case k == markKind:
			t.mark = max(t.mark, number)
		case k == endKind:
			t.final = true
		default:
			l.resolveLocked(k, number, rest.Data)
		}
	}
	if e.Opaque {
		t.blind = e.Index
	}
}
