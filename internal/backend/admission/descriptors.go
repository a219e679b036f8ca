package admission

// A process that runs out of file descriptors cannot open the next segment of its log, and stops. The
// Gate therefore divides Limits.Descriptors plus MaxRefusals descriptors among four uses:
//
//   - admitted connections, one each
//   - refused connections that are being told the reason
//   - a reserve for the connections between the nodes of a cluster
//   - borrowed descriptors, such as those of handshakes on the cluster port
//
// The reserve comes out of the refusals' share first, so a small cluster admits as many connections as
// a single node.

const (
	// MaxRefusals limits how many refused connections are told the reason at a time.
	MaxRefusals = 64

	// minRefusals is the part of MaxRefusals that the reserve cannot take.
	minRefusals = 8
)

// descriptorUse counts the descriptors that are not those of admitted connections.
type descriptorUse struct {
	refusals int
	reserved int
	borrowed int
}

// MaxConns returns how many connections may be open now. That is less than Limits.MaxConns while other
// uses leave too few descriptors.
func (g *Gate) MaxConns() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.maxConnsLocked()
}

func (g *Gate) maxConnsLocked() int {
	if g.limits.Descriptors == 0 {
		return g.limits.MaxConns
	}
	return min(g.limits.MaxConns, g.connDescriptorsLocked())
}

// connDescriptorsLocked returns how many descriptors the other uses leave for admitted connections.
func (g *Gate) connDescriptorsLocked() int {
	use := &g.descriptors
	beyondShare := max(0, use.reserved+max(use.refusals, minRefusals)-MaxRefusals)
	return max(0, g.limits.Descriptors-use.borrowed-beyondShare)
}

func (g *Gate) hasFreeDescriptorLocked() bool {
	return g.limits.Descriptors == 0 || g.conns.Load() < int64(g.connDescriptorsLocked())
}

// ReserveDescriptors keeps n descriptors for connections to other nodes, in place of the previous
// reserve. It closes no connection. It reports whether the change has lowered MaxConns.
func (g *Gate) ReserveDescriptors(n int) (lowered bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := g.maxConnsLocked()
	g.descriptors.reserved = n
	return g.maxConnsLocked() < before
}

// BorrowDescriptor takes a descriptor until ReturnDescriptor. It returns false if none is free.
func (g *Gate) BorrowDescriptor() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.hasFreeDescriptorLocked() {
		return false
	}
	g.descriptors.borrowed++
	return true
}

// ReturnDescriptor undoes a successful BorrowDescriptor.
func (g *Gate) ReturnDescriptor() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.descriptors.borrowed--
}

// beginRefusal reports whether a refused connection may stay open until endRefusal.
func (g *Gate) beginRefusal() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	use := &g.descriptors
	if use.refusals == MaxRefusals {
		return false
	}
	withinShare := use.refusals < max(minRefusals, MaxRefusals-use.reserved)
	if !withinShare && !g.hasFreeDescriptorLocked() {
		return false
	}
	use.refusals++
	return true
}

func (g *Gate) endRefusal() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.descriptors.refusals--
}
