package route

import (
	"sync"
	"sync/atomic"

	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/store"
)

// A job is a window on the leader, from its arrival until its answer is sent.
type job struct {
	channel *Channel
	number  uint64
	head    head
	proof   backend.Proof
	in      backend.Codec // the requests after req
	out     backend.Codec // the answer so far
	count   int           // of results in out
	round   uint64        // that the answer waits for
	lacked  int           // the size of the value that room has refused

	charged atomic.Int64 // while it waits; a shard's coordinator executes it meanwhile

	waited bool // it is in Channel.parked
	purges bool // it waits between two steps of a purge

	message  int64 // its bytes in Channel.unreceived
	declined bool  // see allowWaiter

	// Guarded by Leader.mu:
	cancel    func() // of the wait in progress
	halves    int    // how many of park and wake have been called for that wait
	abandoned bool
	noted     bool // its answer is in an entry

	*workspace // until the last request has been executed
}

// A workspace is the reusable memory of a job.
type workspace struct {
	job    *job
	req    store.Request
	res    store.Result
	ticket backend.Ticket
	input  []byte
	value  []byte
	keys   [32][]byte
	ahead  int // requests whose keys are prefetched
}

var workspaces = sync.Pool{New: func() any {
	w := new(workspace)
	w.res.Room = func(n int) []byte { return w.job.room(n) }
	w.ticket.SetWake(func() { w.job.wake() })
	return w
}}

// jobs have an empty answer buffer.
var jobs = sync.Pool{New: func() any { return new(job) }}

const (
	// smallWindow is the size of a window, or of its answer, that a crowded channel still accepts, in bytes.
	// The connection limit and the buffer budget of the other node bound their number.
	smallWindow = 4 << 10

	// keptBytes is the largest buffer that is reused.
	keptBytes = 16 << 10
)

// begin executes a window. It may keep in if owned is set.
func (ch *Channel) begin(number uint64, in backend.Codec, owned bool) {
	l, j := ch.leader, jobs.Get().(*job)
	if j.head.code(&in); in.Bad || len(in.Data) == 0 {
		ch.End()
		return
	}
	if !ch.inOrder(&j.head) || len(in.Data) > smallWindow && ch.Crowded() {
		ch.link.Send(appendMessage(nil, refusalKind, number), nil)
		return
	}
	l.mu.Lock()
	if l.resigning || ch.ended {
		l.mu.Unlock()
		return
	}
	ch.running++
	if j.head.effects {
		ch.mark = max(ch.mark, number)
	}
	l.mu.Unlock()
	if j.head.coordinated {
		ch.coordinated.add(number)
	}

	w := workspaces.Get().(*workspace)
	if !owned {
		w.input = append(w.input[:0], in.Data...)
		in.Data = w.input
	}
	j.channel, j.number, j.in, j.workspace = ch, number, in, w
	j.proof = j.prove()
	j.out.Data = appendMessage(j.out.Data, answerKind, number)
	w.job, w.ahead, w.res.Allowed, w.ticket.Impatient, w.ticket.Grant = j, 0, ch.allowedUntil(j.head.deadline), j.head.impatient, nil
	if len(j.head.prefixes) > 0 {
		w.ticket.Grant = &auth.Grant{Prefixes: j.head.prefixes}
	}
	if j.decode(l.config.Engine.Now()) {
		j.executeFirst()
	} else {
		j.finish(invalidKind)
	}
}

// decode makes the next request req, and reports whether it is valid.
func (j *job) decode(now int64) bool {
	req := &j.req
	*req = store.Request{}
	if j.in.Request(req); j.in.Bad || !j.head.effects && backend.HasEffects(req) {
		return false
	}
	req.Now = now
	backend.Resolve(req, now)
	if req.Lock != nil && req.Lock.Wait > 0 {
		req.Lock.Wait = max(1, req.Lock.Wait-j.head.waited)
		if j.res.Allowed != nil {
			j.res.Allowed = j.allowWaiter
		}
	}
	return true
}

// room is store.Result.Room.
func (j *job) room(n int) []byte {
	mayWait := j.req.Lock != nil && j.req.Lock.Wait > 0
	if mayWait && n <= j.head.allowance && !j.admitMessage(n) {
		j.head.allowance = 0 // so its node asks for the memory again
	}
	if j.lacked = n; n > j.head.allowance || len(j.out.Data)+n > smallWindow && j.channel.crowdedWithout(j.charged.Load()) {
		return nil
	}
	if cap(j.value) < n || j.value == nil {
		j.value = make([]byte, 0, n)
	}
	return j.value[:0]
}

// executeFirst executes the first request that is left, which may wait, and then the others.
func (j *job) executeFirst() {
	engine := j.channel.leader.config.Engine
	j.ticket.Reset()
	j.setMessage(0) // this attempt may find another message
	switch done := j.read() || engine.Execute(&j.req, &j.res, &j.ticket); {
	case !done:
		j.park()
	case j.res.Status == store.OK && j.req.Lock != nil && j.req.Lock.Purge != nil && !j.req.Lock.Purge.Done:
		j.purges = true // its state cannot travel, so it continues here, a step per round
		engine.WhenStable(j.res.Position, j.ticket.Complete)
		j.park()
	default:
		j.executeRest()
	}
}

// prove returns the proof of leadership for the reads of a window that has arrived.
func (j *job) prove() backend.Proof {
	var witness uint64
	if j.head.witnessed {
		witness = j.channel.node
	}
	return j.channel.leader.config.Reader.Prove(witness)
}

// read executes req if it is a Get with a proof that need not wait, and reports that.
func (j *job) read() bool {
	return !j.waited && backend.TryRead(j.channel.leader.config.Reader, j.proof, &j.req, &j.res)
}

// park lets the job wait for its ticket.
func (j *job) park() {
	ch, l := j.channel, j.channel.leader
	j.announceWait()
	size := j.size()
	j.charged.Store(size)
	held := j.account().Add(size) - size
	l.mu.Lock()
	defer l.mu.Unlock()
	ch.chargeLocked()
	// As when a single node reclaims memory, a large request gives up its wait for a key.
	j.abandoned = j.abandoned || j.ticket.Cancel != nil && size > smallWindow && held >= 2*int64(l.config.Limit)
	j.cancel, j.waited, ch.parked[j.number] = j.ticket.Cancel, true, j
	if !j.meetLocked() && (j.abandoned || l.resigning || ch.ended) {
		l.cancelLocked(j)
	}
}

// meetLocked makes the job ready, and reports that, when it is both parked and woken, in either order.
func (j *job) meetLocked() bool {
	l := j.channel.leader
	if j.halves++; j.halves < 2 {
		return false
	}
	j.halves, l.ready = 0, append(l.ready, j)
	l.config.Wake()
	return true
}

// account returns where the job is charged while it waits. A wait for another client can be long, so
// it must not crowd the channel.
func (j *job) account() *atomic.Int64 {
	if j.ticket.Cancel != nil {
		return &j.channel.leader.queued
	}
	return &j.channel.held
}

// size returns what the job is charged while it waits, in bytes.
func (j *job) size() int64 {
	return int64(backend.RequestBytes(&j.req) + len(j.in.Data) + len(j.out.Data))
}

func (j *job) wake() {
	l := j.channel.leader
	l.mu.Lock()
	defer l.mu.Unlock()
	j.meetLocked()
}

// resume continues after a wait.
func (j *job) resume() {
	l := j.channel.leader
	j.account().Add(-j.charged.Swap(0))
	l.mu.Lock()
	stopping := l.closed || l.resigning && j.count == 0 // later writes would pass the rest of a window that has begun
	abandoned, cancel, purges := j.abandoned, j.cancel, j.purges
	j.cancel, j.purges = nil, false
	l.mu.Unlock()
	j.ticket.Collect(&j.req, &j.res)
	again := backend.Again(j.res.Status)
	switch {
	case (again || purges) && !stopping:
		j.executeFirst()
	case j.count > 0:
		j.executeRest()
	case again && cancel != nil:
		cancel() // it may have been given the turn for a key
		fallthrough
	case again, (stopping || j.declined) && !abandoned && backend.WaitedInVain(&j.req, &j.res):
		j.round = j.res.Position
		j.finish(refusalKind)
	default:
		j.executeRest()
	}
}

// executeRest takes the result of the first request, and executes the others as long as none has to wait.
func (j *job) executeRest() {
	engine, req, res := j.channel.leader.config.Engine, &j.req, &j.res
	mayContinue := j.keepResult()
	for mayContinue && len(j.in.Data) > 0 && j.count < backend.MaxWindow {
		j.prefetch()
		if !j.decode(req.Now) || !req.Op.OnOneItem() {
			mayContinue = false
			break
		}
		if !j.read() {
			engine.Execute(req, res, nil)
		}
		if j.head.placed && (res.Status == store.LogBusy || res.Status == store.SnapshotBusy) {
			j.ticket.Impatient = true // a wait for a key would delay the results so far
			j.executeFirst()
			return
		}
		mayContinue = j.keepResult()
	}
	complete := mayContinue && len(j.in.Data) == 0
	if complete && !j.waited {
		j.channel.executed.add(j.number)
	}
	if complete && j.head.placed && j.channel.lease == 0 {
		j.channel.link.Send(appendMessage(nil, executedKind, j.number), nil)
	}
	if j.count == 0 {
		j.finish(refusalKind)
	} else {
		j.finish(answerKind)
	}
}

// keepResult adds the result of req to the answer, unless req was not executed and the next window
// can try again. It reports whether the next request may follow.
func (j *job) keepResult() bool {
	req, res := &j.req, &j.res
	switch {
	case res.Status == store.NoRoom && j.lacked > j.head.allowance:
		res.Outcome, res.Position = store.Outcome{Status: backend.Skipped, ValueLen: j.lacked}, 0
	case res.Status == store.NoRoom, res.Status == store.LogFailed, res.Status == backend.CoordinatorStopped, backend.Again(res.Status):
		return false
	case res.Status == store.TimedOut && j.ticket.Impatient && !j.head.impatient:
		return false
	case req.Lock != nil:
		req.Lock.Answer.Waited += j.head.waited
	}
	j.out.Result(req, res, j.head.brief)
	j.count, j.round, j.head.allowance = j.count+1, max(j.round, res.Position), j.head.allowance-len(res.Value)
	return res.Status == store.OK || backend.StatusOf(req, res.Status).Stage == backend.Executed
}

// prefetch prefetches the keys of the next requests, unless that was done.
func (j *job) prefetch() {
	if j.ahead == 0 {
		var req store.Request
		for in := j.in; len(in.Data) > 0 && j.ahead < len(j.keys); j.ahead++ {
			in.Request(&req)
			j.keys[j.ahead] = req.Key
		}
		j.channel.leader.config.Engine.Prefetch(j.keys[:j.ahead])
		clear(j.keys[:j.ahead])
	}
	j.ahead--
}

// finish passes the answer, or a message of another kind, to the channel.
func (j *job) finish(k kind) {
	ch, l, w := j.channel, j.channel.leader, j.workspace
	if k != answerKind {
		j.out.Data = appendMessage(j.out.Data[:0], k, j.number)
	}
	if j.message > 0 {
		j.setMessage(j.ackedBytes())
	}
	if j.waited {
		l.mu.Lock()
		delete(ch.parked, j.number)
		l.mu.Unlock()
	}
	if !j.waited { // or a queue may still know the request by its address
		w.job, w.req, w.res.Outcome, w.res.Allowed = nil, store.Request{}, store.Outcome{}, nil
		w.input, w.value = kept(w.input), kept(w.value)
		workspaces.Put(w)
	}
	j.workspace, j.in = nil, backend.Codec{}
	ch.answer(j, 1)
}

func kept(b []byte) []byte {
	if cap(b) > keptBytes {
		return nil
	}
	return b[:0]
}

// send sends the answer, and ends the job.
func (j *job) send(link Link) {
	link.Send(nil, j.out.Data)
	*j = job{out: backend.Codec{Data: kept(j.out.Data)}}
	jobs.Put(j)
}
