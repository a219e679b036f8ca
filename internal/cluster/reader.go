package cluster

import (
	"fmt"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
)

// The election timeouts that allow lease reads. With a shorter one, a new leader would wait for the
// lease to end. With a longer one, heartbeats would be too rare to renew it.
const (
	minLeaseTimeout = group.LeaseLength
	maxLeaseTimeout = 3 * time.Second
)

// CheckLeaseTimeout returns an error if lease reads cannot be used with an election timeout.
func CheckLeaseTimeout(timeout time.Duration) error {
	if timeout < minLeaseTimeout || timeout > maxLeaseTimeout {
		return fmt.Errorf("lease reads need an election timeout between %v and %v", minLeaseTimeout, maxLeaseTimeout)
	}
	return nil
}

// A reader implements backend.Reader.
type reader struct {
	*replica.Rounds
	engine *engine.Engine
}

func (r reader) Read(proof backend.Proof, req *store.Request, res *store.Result) bool {
	table := r.engine.Table()
	table.Execute(req, r.engine.TimeOf(req), res)
	switch {
	case res.Status.Again(), res.Status == store.Elsewhere, res.Status == store.LogFailed:
		return false
	case r.NeedsRound(proof, table, res.Position):
		res.Position = r.Barrier(res.Position)
	default:
		res.Position = 0
	}
	return true
}
