package lock

import "unsafe"

// What things occupy, in bytes: themselves, and what maps, lists and the allocator
// add. TestMemory compares the sums with the heap. The costs of stored state must not grow, or a
// full database of version 0.2.0 would exceed its memory limit.
const (
	mapEntry   = 48 // of a map from strings to pointers
	listEntry  = 48
	indexEntry = 40

	lockCost    = int64(unsafe.Sizeof(lock{})) + mapEntry + indexEntry
	boxCost     = int64(unsafe.Sizeof(box{})) + mapEntry + indexEntry + 192 // for its own map
	grantCost   = int64(unsafe.Sizeof(grant{})) + 16                        // for its place in the schedule
	waiterCost  = int64(unsafe.Sizeof(Waiter{})) + 32                       // and for the names of its request
	messageCost = int64(unsafe.Sizeof(message{})) + 16 + 32                 // and in the map of its box
	answerCost  = 40 + mapEntry + listEntry

	heldName    = int64(unsafe.Sizeof("")) // of each name of a grant
	awaitedName = int64(unsafe.Sizeof(place{})) + listEntry
)

// Memory returns how many bytes the Table occupies. (Maps keep the room that they
// once needed: at most mapEntry for each of the most that there were.)
func (t *Table) Memory() int64 { return t.memory }

// Cost returns how many bytes more the Table occupies after r, at most: whether it is
// granted at once, or waits, or has waited and is granted. Who has not so many
// refuses r beforehand.
func (r *Request) Cost() int64 {
	names := int64(0)
	for _, name := range r.Names {
		names += int64(len(name))
	}
	switch r.Op {
	case Lock:
		return names + int64(len(r.Names))*lockCost + r.waiterCost()
	case Send:
		return names + boxCost + messageCost + int64(len(r.Body)) + r.answerCost()
	case Receive, Take:
		return names + boxCost + r.waiterCost()
	}
	return 0
}

// waiterCost is more than a grant needs, and includes the answer: who was admitted to
// the queue need not be refused at its end.
func (r *Request) waiterCost() int64 {
	return waiterCost + int64(len(r.Names))*awaitedName + r.answerCost()
}

func (r *Request) answerCost() int64 {
	if r.ID == "" {
		return 0
	}
	n := answerCost + 1 + int64(len(r.ID)) // as key makes it
	if r.Owner != 0 {
		n += privateIDLen
	}
	for _, name := range r.Names {
		n += int64(len(name)) + 1
	}
	return n
}

func (w *Waiter) cost() int64  { return w.request.waiterCost() }
func (g *grant) cost() int64   { return grantCost + int64(len(g.names))*heldName }
func (m *message) cost() int64 { return messageCost + int64(len(m.body)) }

func (a *answer) cost() int64 {
	if _, ok := receiptOf(a.key); ok {
		return receiptCost + int64(len(a.key))
	}
	return answerCost + int64(len(a.key))
}
