package lock

import "unsafe"

// What things occupy, in bytes: themselves, and what maps, lists and the allocator
// add. TestMemory compares the sums with the heap. The costs of stored state must not grow, or a
// full database of version 0.2.0 would not open: any further memory counts as padding.
const (
	mapEntry   = 48 // of a map from strings to pointers
	listEntry  = 48
	indexEntry = 40

	lockCost    = 24 + mapEntry + indexEntry
	boxCost     = 56 + mapEntry + indexEntry + 192    // for its own index
	grantCost   = 64 + 16                             // for its place in the schedule
	waiterCost  = int64(unsafe.Sizeof(Waiter{})) + 32 // and for the names of its request
	messageCost = 88 + 16 + 32                        // and in the index of its box
	answerCost  = 56 + mapEntry + listEntry

	heldName    = int64(unsafe.Sizeof(""))                               // of each name of a grant
	awaitedName = int64(unsafe.Sizeof(place{})) + heldName + 2*listEntry // and the list, if it is the first

	namePadding  = 48 // of a lock or a mailbox
	grantPadding = 16
)

// Memory returns how many bytes the Table occupies. From Replay until Restart it leaves out the
// padding, which versions before 0.4.0 did not count: what the allocator adds to an object, and
// what maps keep of deleted entries.
func (t *Table) Memory() int64 {
	if t.replaying {
		return t.memory
	}
	unused := t.locks.unused() + t.boxes.unused() + t.repeated.unused() + t.answers.known.unused() + t.answers.receipts.unused()
	unused += t.leaseIDs.numbers.unused() + t.leaseIDs.keys.unused()
	return t.memory + t.padding + unused
}

func (t *Table) charge(cost, padding int64) {
	t.memory += cost
	t.padding += padding
}

// keyPadding is at least what the allocator adds to the key of an answer. answerCost covers that for
// a short key, and for the longest, which almost fills its size class.
func keyPadding(n int64) int64 {
	if n <= 256 || n == maxKey {
		return 0
	}
	return n / 5
}

// maxBodyPadding is at least what the allocator adds to n bytes.
func maxBodyPadding(n int64) int64 { return min(n/4+16, 8<<10) }

// Cost returns how many bytes more the Table occupies after r, at most: whether it is
// granted at once, or waits, or has waited and is granted. Who has not so many
// refuses r beforehand.
func (r *Request) Cost() int64 {
	names := r.nameBytes() + int64(len(r.Names))*namePadding
	switch r.Op {
	case Lock:
		return names + int64(len(r.Names))*lockCost + r.waiterCost()
	case Send, SendAfter:
		body := int64(len(r.Body))
		return names + boxCost + messageCost + body + maxBodyPadding(body) + r.answerCost()
	case Receive, Take, Claim, Reserve:
		return names + boxCost + r.waiterCost()
	}
	return 0
}

// waiterCost is more than a grant needs, and includes the answer: who was admitted to
// the queue need not be refused at its end.
func (r *Request) waiterCost() int64 {
	request := r.nameBytes() + int64(len(r.ID))
	return waiterCost + int64(len(r.Names))*awaitedName + request + r.answerCost()
}

func (r *Request) nameBytes() (n int64) {
	for _, name := range r.Names {
		n += int64(len(name))
	}
	return n
}

func (r *Request) answerCost() int64 {
	if r.ID == "" {
		return 0
	}
	n := 1 + int64(len(r.ID)) + r.nameBytes() + int64(len(r.Names)) // as key makes it
	if r.Owner != 0 {
		n += privateIDLen
	}
	return answerCost + n + keyPadding(min(n, maxKey-1))
}

func (w *Waiter) cost() int64 { return w.request.waiterCost() }
func (g *grant) cost() int64  { return grantCost + int64(len(g.names))*heldName }

func (a *answer) padding() int64 { return keyPadding(int64(len(a.key))) }

func (a *answer) cost() int64 {
	if _, ok := receiptOf(a.key); ok {
		return receiptCost + int64(len(a.key))
	}
	return answerCost + int64(len(a.key))
}
