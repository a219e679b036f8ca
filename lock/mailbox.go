package lock

import "bytes"

// A box is a mailbox in which there are messages, or before which somebody waits.
type box struct {
	line
	messages index[uint64, *message] // all, by their numbers
	ready    schedule[*message]      // those that are not lent, in the order of delivery
	bytes    int64
	padding  int64 // of the bodies
}

// A message is in the ready schedule of its box, where due is its place in the
// queue; or it is lent, and then in that of the Table.
type message struct {
	timer
	box   [1]string // the name, as an effect wants it
	body  []byte    // never changes: who has read it, or takes a snapshot, may keep it
	token uint64    // 0: not lent
	lease leaseWord

	// expiries counts the expired leases while there are fewer than requeueAfter, and
	// is then the position of the last expiry, which is always larger. With a second
	// field, a full database of version 0.1.0 would exceed its memory limit.
	expiries uint64
}

// requeueAfter is the number of expired leases from which on a message returns to
// the back of its mailbox, so that it cannot starve the others.
// A lease that is given back counts as expired.
const requeueAfter = 3

func (m *message) requeued() bool { return m.expiries >= requeueAfter }

func (t *Table) decideSend(r *Request) Decision {
	a, id := t.recall(r)
	if a != nil {
		return Decision{Number: a.number}
	}
	count, size := 1, int64(len(r.Body))
	if b := t.boxes.all[r.Names[0]]; b != nil {
		count, size = count+b.messages.count, size+b.bytes
	}
	if count > t.options.MaxMessages || size > t.options.MaxBytes {
		return Decision{Status: Full}
	}
	return Decision{Effect: Effect{Kind: Sent, Names: r.Names, ID: id, Body: r.Body}}
}

func (t *Table) decideReceive(r *Request, w *Waiter) Decision {
	b := t.boxes.all[r.Names[0]]
	if b == nil || !b.opensTo(w) {
		return Decision{Status: Busy}
	}
	m := b.ready[0]
	d := Decision{Number: m.number, Body: m.body}
	if r.Op == Take {
		d.TTL = r.TTL
		d.Effect = Effect{Kind: Taken, Names: r.Names, Number: m.number, TTL: r.TTL}
	} else {
		d.Effect = Effect{Kind: Removed, Names: r.Names, Number: m.number}
	}
	return d
}

// decideLeased answers a request that only the holder of a message may make.
func (t *Table) decideLeased(r *Request, now int64) Decision {
	m := t.message(r.Names[0], r.Number)
	if m == nil || m.token == 0 || m.token != r.Token {
		return Decision{Status: Lost}
	}
	e := Effect{Names: r.Names, Number: m.number}
	switch {
	case r.Op == Lease && r.TTL > 0:
		// A delayed request must not shorten a lease that its holder has extended since.
		e.Kind, e.TTL = Renewed, max(r.TTL, m.remaining(m.lease, now))
	case m.pins > 0:
		return Decision{Status: Bound}
	case r.Op == Lease:
		e.Kind = Returned
	default:
		e.Kind = Removed
	}
	return Decision{Number: m.number, TTL: e.TTL, Effect: e}
}

func (t *Table) message(name string, number uint64) *message {
	if b := t.boxes.all[name]; b != nil {
		return b.messages.get(number)
	}
	return nil
}

// nextMessage returns the first message of a mailbox whose number is higher, or nil.
func (t *Table) nextMessage(name string, number uint64) (m *message) {
	if b := t.boxes.all[name]; b != nil {
		_, m, _ = b.messages.next(number)
	}
	return m
}

func (t *Table) send(e *Effect, position uint64, now int64) {
	name := e.Names[0]
	if t.message(name, position) != nil {
		return
	}
	b := t.box(name)
	m := &message{timer: timer{number: position}, box: [1]string{b.name}, body: bytes.Clone(e.Body)}
	m.lease = newLease(0, t.epoch)
	t.use(name, messageUsage(name, cap(m.body), b.messages.count))
	b.messages.add(position, m)
	b.bytes += int64(len(m.body))
	b.padding += m.padding()
	t.charge(m.cost(), m.padding())
	t.messages++
	t.messageBytes += int64(len(m.body))
	b.putBack(m)
	t.age(t.answer(key(Send, e.Names, e.ID), position), position, now)
}

func (t *Table) take(e *Effect, position uint64, now int64) {
	m := t.message(e.Names[0], e.Number)
	if m == nil || m.token != 0 {
		return
	}
	t.boxes.all[e.Names[0]].pick(m)
	m.token, m.due = position, expiry(now, e.TTL)
	m.lease.setTTL(e.TTL)
	t.dues.add(m)
}

func (t *Table) giveBack(e *Effect, position uint64) {
	if m := t.message(e.Names[0], e.Number); m != nil && m.token != 0 {
		t.dues.remove(m)
		m.token = 0
		if m.expiries++; m.requeued() {
			m.expiries = position
		}
		t.boxes.all[e.Names[0]].putBack(m)
	}
}

func (t *Table) remove(e *Effect) {
	m := t.message(e.Names[0], e.Number)
	if m == nil {
		return
	}
	b := t.boxes.all[e.Names[0]]
	if m.token != 0 {
		t.dues.remove(m)
	} else {
		b.pick(m)
	}
	b.messages.remove(m.number)
	t.use(b.name, -messageUsage(b.name, cap(m.body), b.messages.count))
	b.bytes -= int64(len(m.body))
	b.padding -= m.padding()
	t.charge(-m.cost(), -m.padding())
	t.messages--
	t.messageBytes -= int64(len(m.body))
}

// putBack queues m by the position at which it was sent, or requeued.
func (b *box) putBack(m *message) {
	m.due = int64(m.number)
	if m.requeued() {
		m.due = int64(m.expiries)
	}
	b.ready.add(m)
	b.open = true
}

// pick takes m from among the messages that are ready.
func (b *box) pick(m *message) {
	b.ready.remove(m)
	b.open = len(b.ready) > 0
}

// box returns the mailbox of that name, and makes one if nobody uses it.
func (t *Table) box(name string) *box {
	b := t.boxes.all[name]
	if b == nil {
		b = &box{line: line{name: name}}
		t.boxes.put(name, b)
		t.boxNames.add(name)
		t.charge(boxCost+int64(len(name)), namePadding)
	}
	return b
}
