package server

import (
	"encoding/binary"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission/order"
	"weensydb/internal/base/chans"
	"weensydb/internal/storage/store"
)

// recall takes a Place for each batch whose term is cut off, and begins to send those again.
func (k *keptWrites) recall(e *env) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, b := range k.batches {
		if b.place != nil || !chans.IsClosed(b.term.CutOff) {
			continue
		}
		var keys []string
		for _, req := range b.plan(0) {
			keys = backend.AppendKeys(keys, req)
		}
		b.place, b.placeCost = e.Gate.Order.Reenter(b.rank, keys), int64(len(keys)*order.KeyCost)
		e.Buffers.Force(b.placeCost)
		if !k.resending.Swap(true) {
			go k.resend(e)
		}
	}
}

// plan returns the writes that need the commit of a position from first on. Their TTLs begin again.
func (b *keptBatch) plan(first uint64) (requests []*store.Request) {
	scout := &Session{env: new(env)} // the writes have been authorized and counted
	for runs := backend.Decoder(b.runs.Data); len(runs.Data) > 0; {
		var run keptRun
		run.code(&runs)
		scout.idle.dialect, scout.parser.MaxItemSize = run.dialect, len(run.input)
		scout.parser.Reset(run.dialect, true)
		for position := range slices.Chunk(run.positions, 8) {
			n, _ := scout.parser.Next(run.input, &scout.req)
			run.input = run.input[n:]
			if binary.LittleEndian.Uint64(position) < first {
				continue
			}
			scout.plan(backend.Origin)
			req := scout.op
			req.Key, req.Key2 = slices.Clone(req.Key), slices.Clone(req.Key2) // the parser may have decoded them
			if req.Lock != nil && req.Lock.ID != "" {
				req.Lock.Owner = run.owner
			}
			requests = append(requests, &req)
		}
	}
	return requests
}

// resend finishes the recalled batches in order. After an outage it gives up the rest, which would each wait as long.
func (k *keptWrites) resend(e *env) {
	outage := false
	for b := k.nextRecalled(); b != nil; b = k.nextRecalled() {
		lost := 0
		if b.round > b.term.Stable() {
			first := b.term.FirstLost()
			requests := b.plan(first)
			if turn := make(chan struct{}); !b.place.Await(func() { close(turn) }) {
				<-turn
			}
			for len(requests) > 0 && first != 0 && !outage {
				var failed int
				requests, failed, outage = sendWindow(e.router, requests)
				lost += failed
			}
			lost += len(requests)
		}
		if lost > 0 {
			k.lostRound.Store(max(k.lostRound.Load(), b.round))
		}
		e.noteLostWrites(uint64(lost))
		k.remove(e, func(other *keptBatch) bool { return other == b })
	}
	e.server.wakeAll()
}

// nextRecalled returns the oldest batch with a Place and the lowest rank, or else nil, which ends the resending.
func (k *keptWrites) nextRecalled() (next *keptBatch) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, b := range k.batches {
		if b.place != nil && (next == nil || b.rank < next.rank) {
			next = b
		}
	}
	k.resending.Store(next != nil)
	return next
}

// sendWindow sends the first of some quiet writes, and waits for their results. It returns those that remain, how many
// may have been lost, and whether there was no leader.
func sendWindow(r backend.Router, requests []*store.Request) (rest []*store.Request, lost int, outage bool) {
	w, done := &backend.Window{Brief: true}, make(chan struct{})
	for _, req := range requests[:min(len(requests), backend.MaxWindow)] {
		if w.Count > 0 && !(req.Op.OnOneItem() && requests[0].Op.OnOneItem()) {
			break
		}
		w.Add(req)
	}
	w.Quiet = len(w.Requests.Data)
	ticket := backend.NewTicket(func() { close(done) })
	r.Send(w, ticket)
	<-done
	var res store.Result
	ticket.Collect(requests[0], &res)
	for i := 0; ; i++ {
		if backend.Again(res.Status) {
			rest = append(rest, requests[i])
		} else if !wasExecuted(requests[i], res.Status) {
			lost++
			outage = outage || res.Status == backend.NoLeader || res.Status == backend.Unavailable
		}
		if _, failure := w.Answer(); i+1 == w.Count || w.Left() == 0 && failure == store.OK {
			return append(rest, requests[i+1:]...), lost, outage
		}
		w.Next(requests[i+1], &res)
	}
}
