package transaction

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"

	"weensydb/internal/protocols/commit"
	"weensydb/internal/storage/wal"
	"weensydb/machine"
)

// A journal keeps the decisions to commit until they are forgotten. Its records are
//
//	named      the name that the IDs begin with: the first record
//	committed  an entry: synced before anybody is told
//	forgotten  an ID: nobody waits for it, and if a crash takes it, all resources are told
//	           once more
//
// A snapshot has the name as its meta, and the entries that are not forgotten in a block.
type journal struct {
	log  *wal.Log
	name string // chosen at random when the log is made: all IDs begin with it
	life uint32 // random: all IDs of this journal end with it. A log that was restored counts anew

	mu        sync.Mutex // guards the rest, and the order of records
	committed map[string]json.RawMessage
	cutting   bool
}

const (
	named byte = iota + 1
	committed
	forgotten
)

// An entry is a transaction that is committed.
type entry struct {
	ID       string          `json:"id"`
	Decision json.RawMessage `json:"decision"` // of the Coordinator
}

type room = wal.Reservation

const (
	segmentSize = 1 << 20         // bytes
	longLog     = 4 * segmentSize // beyond it a snapshot is taken
)

func openJournal(c Config) (*journal, error) {
	j := &journal{life: rand.Uint32(), committed: map[string]json.RawMessage{}}
	var err error
	j.log, err = wal.Open(wal.Options{
		Dir: c.Dir, FS: c.fs, SegmentSize: segmentSize, Logger: c.Logger, OnSnapshot: j.load, OnRecord: j.replay,
	})
	if err != nil {
		return nil, fmt.Errorf("open the transaction log: %w", err)
	}
	if j.name == "" {
		err = j.baptize()
	}
	if err != nil {
		return nil, errors.Join(err, j.log.Close())
	}
	return j, nil
}

// baptize gives a new log its name.
func (j *journal) baptize() error {
	name := fmt.Sprintf("%016x", rand.Uint64())
	room, err := j.reserve(context.Background(), len(name), 0)
	if err != nil {
		return err
	}
	j.name = name
	return j.log.Sync(j.log.Append(room, 0, 0, named, wal.Bytes(name)))
}

func (j *journal) load(s *wal.Snapshot) error {
	j.name = string(s.Meta)
	return s.Blocks(1, func(raw []byte) error { return json.Unmarshal(raw, &j.committed) })
}

func (j *journal) replay(r wal.Record) error {
	switch r.Kind {
	case named:
		j.name = string(r.Payload)
	case committed:
		var e entry
		if err := json.Unmarshal(r.Payload, &e); err != nil {
			return fmt.Errorf("invalid decision record: %w", err)
		}
		j.committed[e.ID] = e.Decision
	case forgotten:
		delete(j.committed, string(r.Payload))
	default:
		return fmt.Errorf("unknown record kind %d", r.Kind)
	}
	return nil
}

// begin returns the ID of a new transaction, which no other ever has, and room for its
// decision.
func (j *journal) begin(ctx context.Context, workers []machine.NodeID) (id string, r room, err error) {
	names, err := json.Marshal(workers)
	if err != nil {
		return "", r, err
	}
	r, err = j.reserve(ctx, 2*len(names)+maxRest, 1)
	if err != nil {
		return "", r, err
	}
	n, r := j.log.ID(r)
	return fmt.Sprintf("%s-%d-%08x", j.name, n, j.life), r, nil
}

// maxRest is how long an entry is at most, without the names of the workers, which are in
// it twice. In bytes.
const maxRest = 256

// reserve waits for room in the log. It fails if the disk is full or broken.
func (j *journal) reserve(ctx context.Context, payload, ids int) (room, error) {
	for {
		r, verdict := j.log.Reserve(payload, ids)
		switch verdict {
		case wal.OK:
			return r, nil
		case wal.Wait:
			woken := make(chan struct{})
			j.log.WhenRoom(payload, ids, func() { close(woken) })
			select {
			case <-woken:
			case <-ctx.Done():
				return r, context.Cause(ctx)
			}
		default:
			return r, errors.Join(fmt.Errorf("transaction log: %v", verdict), j.log.Err())
		}
	}
}

// decide returns when a decision to commit is stable. After an error nobody knows
// whether it is.
func (j *journal) decide(id string, decision []byte, r room) error {
	e, err := json.Marshal(entry{id, decision})
	if err != nil {
		panic("cannot encode a decision as JSON: " + err.Error()) // see commit.CoordinatorState
	}
	j.mu.Lock()
	j.committed[id] = decision
	position := j.log.Append(r, 0, 0, committed, wal.Bytes(e))
	j.mu.Unlock()
	return j.log.Sync(position)
}

// forget notes that a transaction is committed everywhere. If the log has no room, it is
// the next snapshot that forgets.
func (j *journal) forget(id string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.committed[id] == nil {
		return // aborted: it was never there
	}
	delete(j.committed, id)
	if r, verdict := j.log.Reserve(len(id), 0); verdict == wal.OK {
		j.log.Append(r, 0, 0, forgotten, wal.Bytes(id))
	}
}

// unfinished returns the decisions that are not forgotten, by the IDs.
func (j *journal) unfinished() map[string]json.RawMessage {
	j.mu.Lock()
	defer j.mu.Unlock()
	return maps.Clone(j.committed)
}

// verdict aborts a transaction of this log. One that is not under way is not in the log
// either, and so it is aborted, or committed everywhere.
func (j *journal) verdict(_ context.Context, id string) (string, error) {
	if strings.HasPrefix(id, j.name+"-") {
		return commit.Abort, nil
	}
	return commit.Wait, nil
}

func (j *journal) release(r room) { j.log.Release(r) }

func (j *journal) close() error { return j.log.Close() }
