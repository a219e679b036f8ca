package store

import "weensydb/internal/storage/arena"

// executeOne runs a request on one key.
func (t *Table) executeOne(req *Request, res *Result) {
	i, tag := t.place(req.Key)
	for try, pageClaim, status := 0, arena.Adding, OK; ; try++ {
		missing := t.tryOne(i, tag, req, res, pageClaim)
		if missing == 0 {
			return
		}
		pageClaim, status = t.findRoom(missing, try, res)
		if status == NoMemory {
			t.refuse(i, tag, missing, req, res)
			return
		}
		if status != OK {
			res.fail(status)
			return
		}
	}
}

// tryOne takes the four steps for a request on one key. It returns 0 if res has the answer. Otherwise it returns
// the number of missing pages, or overQuota. No item has changed then, and res has been reset, because the next
// attempt may take another path and must find nothing of this one.
func (t *Table) tryOne(i int, tag uint32, req *Request, res *Result, pageClaim arena.Claim) (missing int) {
	s := &t.stripes[i]
	s.mu.Lock()
	defer s.unlock(t)
	if !t.access.Load().serves(req.Key) {
		res.fail(Elsewhere)
		return 0
	}
	if p := s.holder(req.Key); p != nil {
		res.held(p)
		return 0
	}
	for {
		floor := t.instant(res)
		slot, cur := s.findOrReclaim(t, req.Key, tag, &res.view, res.Now, floor)
		if cur != nil && req.Op == Get && plainHit(cur, req) {
			s.readPlain(t.arena, cur, res)
			res.Position = t.hitPosition(s, cur)
			return 0
		}
		if cur != nil && cur.value.blob.onSSD && req.readsValue() {
			switch res.Needed = res.Needed[:0]; s.borrow(t, req.Key, tag, cur, req, res) {
			case SSDRead:
				res.fail(SSDRead)
				return 0
			case TimedOut:
				s.timeOut(cur, req, res)
				return 0
			case NotFound:
				cur = nil
			}
		}
		t.decide(cur, req, res)
		res.Moved = len(req.Value)
		if cur != nil && !req.NoValue {
			res.Moved += cur.value.len()
		}
		if cur != nil {
			res.loc, res.Size = cur.loc, cur.size()+slotSize
		}
		found := req.Op == Get && res.Status == OK
		stream := found && cur != nil && cur.value.len() > PageSize && t.streams(cur, req, res)
		if found && !stream && !t.fetch(cur, req, res) {
			res.reset(res.Now)
			res.Status, res.Position = NoRoom, max(s.newest, floor)
			return 0
		}
		if res.n > 0 {
			if res.view.stuck || !t.snapshot.Load().ready(s, tag, cur) {
				return res.wait(s.newest, floor)
			}
			res.effects[0].spareCAS = t.reservesCAS(&res.effects[0])
			res.effects[0].asRetime = res.effects[0].onlyRetimes(cur) && t.touches.short.Load()
			if s.quotas != nil && s.exceedsQuota(t, cur, res) {
				res.reset(res.Now)
				return overQuota
			}
			if missing := t.admit(s, tag, cur, &res.effects[0], pageClaim); missing > 0 {
				res.reset(res.Now) // the next attempt may be a plainHit
				return missing
			}
			effects := res.effects[:res.n]
			if res.note != nil && res.note.req == req { // not the removal that follows a refused set
				effects = append(effects, res.note.ofItem(res))
			}
			room, ok := t.reserve(res, effects, res.inserts())
			if !ok {
				res.Position = max(s.newest, floor)
				return 0
			}
			if cur == nil {
				t.order.add(req.Key)
			}
			position, saver, ok := t.append(res, room, floor)
			if !ok {
				continue // a flush or the expiry came in between: what was decided may be wrong
			}
			saver.save(t, s, tag, cur)
			t.noteWrite(position, req.Key, cur)
			if stream { // before apply, which may move the item
				res.Pinned.pin(t, s, cur.value.blob)
			}
			res.loc = t.apply(s, slot, tag, cur, &res.effects[0], position)
			res.learn()
		} else if stream {
			res.Pinned.pin(t, s, cur.value.blob)
		}
		s.recordAccess(t, tag, cur, req, res)
		res.Position = max(s.newest, floor)
		if found && cur != nil && res.n == 0 {
			res.Position = t.hitPosition(s, cur)
		}
		return 0
	}
}

// hitPosition returns what a read of cur rests on, which excludes the writes of other keys. cur might be
// alive only because a delayed flush was replaced.
func (t *Table) hitPosition(s *stripe, cur *view) uint64 {
	return max(cur.position, s.released, t.flushSet.Load())
}

// reveal makes every result in the stripe rest on a position.
func (s *stripe) reveal(position uint64) {
	s.newest = max(s.newest, position)
	s.released = max(s.released, position)
}

// plainHit reports whether a Get of cur changes nothing, and returns a value that is within one page.
func plainHit(cur *view, req *Request) bool {
	b := &cur.value.blob
	return !(req.Touch || req.Vivify || req.Recache || req.NoValue || req.NoBump || req.Uncounted || cur.Stale || b.onSSD) && b.off+b.n <= PageSize
}

// readPlain does what the rest of tryOne would do for a plainHit, which is the most common request.
// Execute has reset res, and so has an earlier attempt that lacked memory.
func (s *stripe) readPlain(a *Arena, cur *view, res *Result) {
	b := &cur.value.blob
	res.Item, res.ValueLen, res.Before, res.Moved = cur.Item, b.n, cur.Expiry, b.n
	to := res.roomFor(b.n)
	if to == nil {
		res.fail(NoRoom)
		return
	}
	res.loc, res.Size = cur.loc, cur.head+b.n+slotSize
	res.Value = append(to[:0], a.At(b.page)[b.off:b.off+b.n]...)
	s.counters.GetHits++
	bump(a, cur.loc, res.Now)
}

// fetch copies the value that a Get found, and reports whether there was room.
func (t *Table) fetch(cur *view, req *Request, res *Result) bool {
	if cur == nil || req.NoValue {
		return true
	}
	to := res.roomFor(cur.value.len())
	if to == nil {
		return false
	}
	res.Value = t.arena.append(to[:0], cur.value)
	return true
}

// admit takes the pages that applying e needs, before anything has changed. It
// returns 0, or how many it could not get.
func (t *Table) admit(s *stripe, tag uint32, cur *view, e *Effect, c arena.Claim) (missing int) {
	if e.Kind != Put || e.fits(t.arena, cur) {
		return 0
	}
	n := e.storedLen()
	if c == arena.Adding && cur != nil && n <= cur.value.len() && t.arena.pinned(cur.value.blob) { // it gives back as much in a moment
		c = arena.Moving
	}
	e.chain = t.chainFor(s, tag, cur, e)
	return s.reservePages(t, e.chain, e.headSize(), n, cur == nil, c)
}

// fits reports whether the item of e can be written over that of cur.
func (e *Effect) fits(a *Arena, cur *view) bool {
	if cur == nil || cur.value.blob.onSSD || e.ValueLen() != cur.value.len() {
		return false
	}
	// A write that would fit without a spare CAS field must not need memory for one.
	if e.headSize() != cur.head && headSize(&e.Item, e.ownCAS(), len(e.Key), cur.value.len()) != cur.head {
		return false
	}
	return e.keeps(cur) || e.ValueLen() == 0 || e.parts[0].bytes != nil && !a.pinned(cur.value.blob)
}

// keeps reports whether the value of e is the very one of cur.
func (e *Effect) keeps(cur *view) bool {
	return e.parts[0].bytes == nil && e.parts[0].blob == cur.value.blob && e.parts[1].len() == 0
}

// inserts returns how many IDs a request on one key needs.
func (r *Result) inserts() int {
	if r.effects[0].insert {
		return 1
	}
	return 0
}

// reserve makes a record of the effects and takes room for it in the log, before
// anything has changed. If it reports false, res has the answer.
func (t *Table) reserve(res *Result, effects []Effect, inserts int) (room Reservation, ok bool) {
	res.record = Record{res.Now, effects}
	for i := range effects {
		effects[i].arena = t.arena
	}
	size := res.record.maxSize()
	status := LogFailed
	if res.note != nil && res.note.late(res.Now) {
		status = Late
	} else if res.allowed() {
		room, status = t.log.Reserve(size, inserts)
	}
	if status != OK {
		res.reset(res.Now)
		res.Status, res.RecordSize, res.Inserts = status, size, inserts
	}
	return room, status == OK
}

// append numbers the effects of res, unless they were decided under a floor that
// is no longer in force, or are a late touch. It also learns of the snapshot for which
// the old state has to be saved first.
func (t *Table) append(res *Result, room Reservation, floor uint64) (position uint64, saver *snapshot, ok bool) {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	if t.floor.Load() != floor || t.touchIsLate(res) {
		t.log.Release(room)
		return 0, nil, false
	}
	for i := range res.record.Effects {
		if e := &res.record.Effects[i]; e.insert {
			e.Item.ID, room = t.log.NextID(room)
		}
	}
	note := res.loggedNote()
	if note != nil && res.effects[0].insert { // Record.maxSize has left room for the ID.
		res.learn()
		*note = res.note.ofItem(res)
	}
	t.last = t.log.Append(room, &res.record)
	res.Logged = t.last
	if note != nil {
		res.note.position = t.last
	}
	t.clock.noteLogged(res.Now)
	t.notify(res.record.Effects)
	return t.last, t.snapshot.Load(), true
}

// apply makes e true and returns where the item is then. Its pages have been
// taken.
func (t *Table) apply(s *stripe, slot int, tag uint32, cur *view, e *Effect, position uint64) location {
	s.newest = max(s.newest, position) // what is restored comes in any order
	if e.FreshCAS {
		e.Item.CAS = position
	}
	if e.Kind == Remove {
		s.bury(t.arena, slot, cur)
		return 0
	}
	s.schedule.note(tag, e.Item.Expiry)
	if e.fits(t.arena, cur) {
		t.overwrite(cur, e, position)
		if s.quotas != nil && cur.position < t.floor.Load() { // a replay or an import has reused a flushed item
			s.count(t.arena, nil, cur.loc)
		}
		return cur.loc
	}
	loc := s.memory.add(t.arena, e, position)
	if cur != nil {
		s.replace(t.arena, slot, tag, cur, loc)
	} else {
		s.index.insert(makeEntry(tag, loc))
		s.count(t.arena, nil, loc)
	}
	return loc
}

// overwrite writes the item of e over that of cur.
func (t *Table) overwrite(cur *view, e *Effect, position uint64) {
	p := t.arena.At(cur.loc.page())[cur.loc.offset():]
	visits := p[offMarks] & visitMask
	encodeHead(p, e.Key, &e.Item, p[offMarks]&ownCAS != 0, position, cur.value.len())
	p[offMarks] |= visits
	if !e.keeps(cur) {
		t.arena.overwrite(cur.value.blob, e.parts[0].bytes)
	}
}

// learn completes res with what only the position told.
func (r *Result) learn() {
	if e := &r.effects[0]; e.Kind == Put {
		r.Item.ID, r.Item.CAS = e.Item.ID, e.Item.CAS
	}
}

// recordAccess notes an access and counts the request. cur is the item that it has found, or nil.
func (s *stripe) recordAccess(t *Table, tag uint32, cur *view, req *Request, res *Result) {
	s.counters.count(req, res.Status, res.n > 0)
	if !req.usesItem() {
		return
	}
	if cur == nil && req.Op != Set {
		s.noteMiss(t, tag)
	}
	if res.loc == 0 {
		return
	}
	if req.Op == Get || req.Op == Touch {
		markFetched(t.arena, res.loc, res.Now)
	}
	served := res.Status == OK || req.Op == Add // an add that fails has learned that the item exists
	if cur != nil && served && !cur.isPlaceholder() {
		addVisit(t.arena, res.loc)
	}
}

// usesItem reports whether req, if it succeeds on an existing item, protects that from eviction.
func (req *Request) usesItem() bool {
	return req.Op != Peek && req.Op != Delete && req.Op != Evict && !req.NoBump
}

// isPlaceholder reports whether v stands for a value that a client is still computing. Storing that value
// is the item's insertion, and no use of it.
func (v *view) isPlaceholder() bool { return v.Won && v.value.len() == 0 }

// findOrReclaim returns the live item of a key, decoded into v, or nil. It removes a dead item, unless a snapshot
// has no room to save it. It then sets v.stuck, and no new item can take its place for the moment.
func (s *stripe) findOrReclaim(t *Table, key []byte, tag uint32, v *view, now int64, floor uint64) (slot int, cur *view) {
	v.stuck = false
	slot, ok := s.find(t.arena, key, tag, v)
	if !ok {
		return slot, nil
	}
	switch {
	case v.position < floor:
		s.counters.Flushed++
		if v.stuck = !t.saveBefore(s, tag, v); v.stuck {
			return slot, nil
		}
	case v.expired(now):
		s.counters.Expired++
		if !v.Fetched {
			s.counters.ExpiredUnfetched++
		}
		t.clock.noteExpiry(v.Expiry)
		if v.stuck = !t.saveExpired(s, tag, v); v.stuck {
			return slot, nil
		}
	case t.resolve(v):
		return slot, v
	}
	s.bury(t.arena, slot, v)
	return slot, nil
}

func (v *view) expired(now int64) bool { return v.Expiry != Never && v.Expiry <= now }
