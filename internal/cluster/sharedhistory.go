package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"weensydb/internal/backend/watch"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
)

// A sharedHistory reads the local log, and asks the other members for the records before it. A
// member that began from a snapshot has none of those, however recent they are.
type sharedHistory struct {
	local historyReader
	fetch func(from uint64) (admin.RecordsPage, error)
}

func (h *sharedHistory) read(visit func(watch.Record) bool) error {
	for r := &h.local; ; {
		var oldest uint64 // the local log is complete from this position on; 0 if it has no record
		if err := r.read(func(record watch.Record) bool { oldest = record.Previous + 1; return false }); err != nil {
			return err
		}
		if oldest != 0 && oldest <= r.from {
			return r.read(visit)
		}
		page, err := h.fetch(r.from)
		if err != nil { // a member has stopped within a record, and another may have it
			page, err = h.fetch(r.from)
		}
		if err != nil {
			return err
		}
		if len(page.Records) == 0 || oldest != 0 && page.First >= oldest {
			return r.read(visit)
		}
		position := page.First - 1
		for i, data := range page.Records {
			previous := position
			if position += 1 + page.Gaps[i]; !visit(watch.Record{Position: position, Previous: previous, Data: data}) {
				return nil
			}
			r.from = position + 1
		}
	}
}

// recordsBytes limits a recordsPage, so that it fits in a call as JSON.
const recordsBytes = 512 << 10

func (n *Node) readRecords(_ context.Context, q admin.RecordsRequest) (admin.RecordsPage, error) {
	status, _ := n.view.current()
	return readPage(q, n.storage, status.Commit, n.identity.Shard), nil
}

// readPage reads a log up to its commit index. Entries after that may belong to a deposed leader.
func readPage(q admin.RecordsRequest, log raft.Storage, commit uint64, shard int) (page admin.RecordsPage) {
	const overhead = 8 // of a record in JSON
	room := recordsBytes
	reader := historyReader{log: log, from: q.From, limit: commit, shard: shard}
	_ = reader.read(func(r watch.Record) bool { // after an error, the page is only shorter
		data := r.Data
		if len(page.Records) == 0 {
			data = data[min(max(q.Offset, 0), len(data)):]
			page.First, page.Partial = r.Previous+1, len(data) > room
			data = data[:min(len(data), room)]
		} else if len(data) > room || r.Previous+1 != reader.from {
			return false
		}
		if gap := r.Position - r.Previous - 1; gap > 0 {
			if page.Gaps == nil {
				page.Gaps = map[int]uint64{}
			}
			page.Gaps[len(page.Records)], room = gap, room-2*overhead
		}
		page.Records, room = append(page.Records, slices.Clone(data)), room-len(data)-overhead
		return room > 0
	})
	return page
}

// fetchRecords returns whole records from the member whose log reaches back furthest towards from.
// The page is empty if no member that answers has any.
func (n *Node) fetchRecords(from uint64) (admin.RecordsPage, error) {
	source, best := n.findRecords(from)
	for best.Partial {
		ctx, cancel := context.WithTimeout(n.life, n.config.leaderWait())
		rest := n.askRecords(ctx, source, admin.RecordsRequest{From: best.First, Offset: len(best.Records[0])})
		if cancel(); len(rest.Records) == 0 || rest.First != best.First {
			return admin.RecordsPage{}, fmt.Errorf("%s has stopped sending the record at position %d", source, best.First)
		}
		best.Records[0], best.Partial = append(best.Records[0], rest.Records[0]...), rest.Partial
	}
	return best, nil
}

// findRecords asks all other members, and returns the best page with the address of its member.
func (n *Node) findRecords(from uint64) (source string, best admin.RecordsPage) {
	ctx, cancel := context.WithCancel(n.life)
	defer cancel()
	type result struct {
		addr string
		page admin.RecordsPage
	}
	members := n.view.members().Members
	results, asked := make(chan result, len(members)), 0
	for _, m := range members {
		if m.ID != n.identity.Node {
			asked++
			go func() { results <- result{m.Address, n.awaitRecords(ctx, m, from)} }()
		}
	}
	for ; asked > 0 && best.First != from; asked-- {
		if r := <-results; len(r.page.Records) > 0 && (source == "" || r.page.First < best.First) {
			source, best = r.addr, r.page
		}
	}
	return source, best
}

// A member that has not answered a recordsRequest gets only briefWait for the time of silenceMemory. A client gives
// up on a read that takes too long, so otherwise none of its attempts would end.
const (
	briefWait     = 500 * time.Millisecond
	silenceMemory = time.Minute
)

// awaitRecords is askRecords with the timeout for a member.
func (n *Node) awaitRecords(ctx context.Context, m group.Member, from uint64) admin.RecordsPage {
	timeout := 2 * n.config.patience()
	last, found := n.silent.Load(m.ID)
	wasSilent := found && time.Since(last.(time.Time)) < silenceMemory
	if wasSilent {
		timeout = briefWait
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	began := time.Now()
	page := n.askRecords(ctx, m.Address, admin.RecordsRequest{From: from})
	if !wasSilent && len(page.Records) == 0 && time.Since(began) > DefaultElectionTimeout {
		n.silent.Store(m.ID, time.Now())
	}
	return page
}

// askRecords returns an empty page if the member does not answer.
func (n *Node) askRecords(ctx context.Context, addr string, q admin.RecordsRequest) admin.RecordsPage {
	page, _ := admin.ReadRecords.Call(ctx, n.config.client(addr, n.identity.Cluster), q)
	return page
}
