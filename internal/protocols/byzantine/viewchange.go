package byzantine

import (
	"slices"

	"weensydb/machine"
)

// maxDoublings limits the growth of the timeout, so that it cannot overflow.
const maxDoublings = 16

// A watch is what the view-change timer waits for. The timer restarts when that changes.
type watch struct {
	armed    bool
	view     uint64
	changing bool
	member   int    // whose request is the oldest
	last     uint64 // that member's latest executed request
}

// watch sets or cancels the view-change timer. Only progress on the oldest request restarts it,
// so a primary cannot ignore one member while it serves the others.
func (r *Replica) watch() {
	var w watch
	switch {
	case r.changing && len(r.viewsFrom(r.view)) >= r.quorum:
		w = watch{armed: true, view: r.view, changing: true}
	case !r.changing && len(r.pending) > 0:
		oldest := r.pending[0].from
		w = watch{armed: true, view: r.view, member: oldest, last: r.lastRequest(oldest)}
	}
	if w == r.watching {
		return
	}
	r.watching, r.postponed = w, notPostponed
	timer := machine.Timer{Name: viewTimer, After: -1}
	if w.armed {
		timer.After = r.timeout << min(r.attempts, maxDoublings)
	}
	r.out.Timers = append(r.out.Timers, timer)
}

// A postponement says whether the view-change timer has run out during a state transfer.
type postponement uint8

const (
	notPostponed postponement = iota
	untilTransferEnds
	postponedOnce
)

// onTimeout asks for the next view. A replica that is catching up first gets time to find that the
// request has been executed. It gets that once, because a faulty primary can cause transfers at will.
func (r *Replica) onTimeout() {
	if r.transfer.target != 0 && !r.changing && r.postponed == notPostponed {
		r.postponed = untilTransferEnds
		return
	}
	r.leaveView(r.view + 1)
}

// resumeTimeout is called at the end of a state transfer.
func (r *Replica) resumeTimeout() {
	if r.postponed == untilTransferEnds {
		r.postponed = postponedOnce
		r.out.Timers = append(r.out.Timers, machine.Timer{Name: viewTimer, After: r.timeout / 2})
	}
}

// viewsFrom returns the views, from lowest on, that replicas have asked for, in ascending order.
func (r *Replica) viewsFrom(lowest uint64) (views []uint64) {
	for _, m := range r.viewChanges {
		if m != nil && m.view >= lowest {
			views = append(views, m.view)
		}
	}
	slices.Sort(views)
	return views
}

// leaveView stops voting in the current view, and asks for a later one.
func (r *Replica) leaveView(next uint64) {
	m := message{header: header{kind: viewChange, view: next}, certificates: []certificate{r.stable}}
	for _, s := range r.slots {
		if s.prepared != nil {
			m.certificates = append(m.certificates, s.prepared.certificates...)
			m.requests = append(m.requests, s.prepared.requests...)
		}
	}
	r.attempts++
	r.record(r.sign(m))
	r.broadcast(r.viewChanges[r.self])
	r.notify(Info("asking for view " + itoa(next)))
	r.announceView()
}

func (r *Replica) onViewChange(m *message) {
	if old := r.viewChanges[m.from]; old != nil && old.view >= m.view {
		return
	}
	r.viewChanges[m.from] = m
	if views := r.viewsFrom(r.view + 1); len(views) > r.f { // at least one is from an honest replica
		r.leaveView(views[len(views)-1-r.f])
	} else {
		r.announceView()
	}
}

// announceView lets the next primary start its view once a quorum has asked for it.
func (r *Replica) announceView() {
	if !r.changing || r.primary(r.view) != r.self {
		return
	}
	m := message{header: header{kind: newView, view: r.view}}
	var known message // the requests of all certificates
	for _, v := range r.viewChanges {
		if v != nil && v.view == r.view && len(m.parts) < r.quorum {
			part := *v
			part.requests, known.requests = nil, append(known.requests, v.requests...)
			m.parts = append(m.parts, &part)
		}
	}
	if len(m.parts) < r.quorum {
		return
	}
	r.enterView(r.sign(m))
	r.broadcast(r.installed)
	for i, digest := range r.plan.digests {
		if seq := r.plan.start + 1 + uint64(i); r.slot(seq) != nil {
			r.prePrepare(seq, digest, known.attached(digest))
		}
	}
}

func (r *Replica) enterView(m *message) {
	r.record(m)
	r.notify(Info("entered view " + itoa(r.view) + ", whose primary is " + string(r.ids[m.from])))
}

// A plan lists the requests that a new primary must propose again.
type plan struct {
	start   uint64   // the latest stable checkpoint in the NEW-VIEW
	digests []string // of the sequence numbers after start
}

func (p plan) end() uint64 { return p.start + uint64(len(p.digests)) }

func (p plan) allows(seq uint64, digest string) bool {
	return seq > p.end() || seq > p.start && p.digests[seq-p.start-1] == digest
}

// planOf derives the plan from a NEW-VIEW. Each sequence number gets the request that was prepared
// in the highest view, or the null request if none was.
func (g *group) planOf(m *message) (p plan, stable certificate) {
	for _, v := range m.parts {
		if v.certificates[0].seq > stable.seq {
			stable = v.certificates[0]
		}
	}
	p.start = stable.seq
	var chosen []header
	for _, v := range m.parts {
		for _, c := range v.certificates[1:] {
			if c.seq <= p.start {
				continue
			}
			for uint64(len(chosen)) < c.seq-p.start {
				chosen = append(chosen, header{digest: nullDigest})
			}
			best := &chosen[c.seq-p.start-1]
			if best.kind != prepare || c.view > best.view {
				*best = c.header
			}
		}
	}
	for _, h := range chosen {
		p.digests = append(p.digests, h.digest)
	}
	return p, stable
}
