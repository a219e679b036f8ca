//go:build integration

package cli

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/node/assembly"
	"weensydb/internal/storage/store"
)

// A verdict is what a client learns from a reply.
type verdict string

const (
	succeeded verdict = "a success"
	negative  verdict = "a miss or a failed condition"
	failed    verdict = "an error"
	silent    verdict = "no reply" // as the client has asked
)

// conditions are the statuses that say something about the data.
var conditions = []store.Status{store.NotFound, store.NotStored, store.Exists, store.NonNumeric, store.Lost, store.Decided}

// unknownStatus stands for the statuses that backend.StatusOf does not know.
const unknownStatus store.Status = 100

// failureStatuses are all others, except OK.
var failureStatuses = []store.Status{
	store.NoRoom, store.NoMemory, store.NoDisk, store.LogBusy, store.LogFailed, store.SnapshotBusy, store.Held, store.TimedOut,
	store.NameUsed, store.TooMany, store.NoLog, store.TooLarge, store.Denied, store.Reused, store.Elsewhere, store.SSDRead,
	store.SSDBusy, backend.SSDTimedOut, backend.Unsettled, backend.NoLeader, backend.Unavailable, backend.Skipped,
	backend.Unblocked, backend.Pending, backend.ShardBusy, backend.Dropped, store.MailboxFull, store.PreparedSend,
	backend.OldFormat, store.Late, store.Withdrawn, store.ManyStamps, store.Forgotten, unknownStatus,
}

// A probe is one command of one interface.
type probe struct {
	name string
	send func() (v verdict, reply string)
}

// An injector is a backend whose next request or query ends with a chosen status. Later ones find the
// disk full, so that a client which retries comes to an end. Requests for the key "ok" succeed.
type injector struct {
	backend.Backend

	mu   sync.Mutex // guards next
	next store.Status
}

func (in *injector) swap(next store.Status) store.Status {
	in.mu.Lock()
	defer in.mu.Unlock()
	status := in.next
	in.next = next
	return status
}

func (in *injector) Execute(req *store.Request, res *store.Result, _ *backend.Ticket) bool {
	res.Outcome, res.Position = store.Outcome{}, 0
	if string(req.Key) != "ok" {
		res.Status = in.swap(store.NoDisk)
	}
	if req.Tx != nil && res.Status != store.OK {
		req.Tx.Failed = len(req.Tx.Requests)
	}
	return true
}

func (in *injector) Query(q *backend.Query, t *backend.Ticket) bool {
	if q.Kind == backend.Identity { // clients ask for it when they connect
		return in.Backend.Query(q, t)
	}
	q.Barrier = 0 // a pooled query may have that of another database
	switch status := in.swap(store.NoDisk); status {
	case backend.NoLeader:
		q.Err = backend.ErrNoLeader
	case backend.Unavailable:
		q.Err = backend.ErrUnavailable
	case backend.Unsettled:
		q.Err = errors.New("an injected error")
	default:
		q.Err = backend.ErrMoved
	}
	return true
}

// openInjected returns an injector, and the probes of each interface of a database that has it.
func openInjected(t *testing.T) (*injector, map[string][]probe) {
	in := new(injector)
	config := config.Settings{Dir: t.TempDir(), Memory: 32 << 20, Memcache: []string{"127.0.0.1:0"}, Logger: slog.New(slog.DiscardHandler)}
	db, err := assembly.Open(config, func(engine backend.Backend) (backend.Backend, func()) {
		in.Backend = engine
		return in, func() {}
	})
	check(t, err)
	t.Cleanup(func() { db.Close() })
	return in, map[string][]probe{
		"text":     textProbes(t, db),
		"binary":   binaryProbes(t, db),
		"RPC":      rpcProbes(t, db),
		"embedded": embeddedProbes(t, db),
		"client":   clientProbes(t, db),
		"command":  commandProbes(t, db),
	}
}

// misreported returns a fault for each probe that does not report a failure when the backend returns status.
func misreported(in *injector, probes []probe, status store.Status) (faults []string) {
	for _, p := range probes {
		in.swap(status)
		if v, reply := p.send(); v != failed && v != silent {
			faults = append(faults, fmt.Sprintf("%s: status %d is reported as %s: %q", p.name, status, v, reply))
		}
	}
	return faults
}

// TestEveryFailureIsAnError gives every status to every command of every interface. A failure must be
// reported as an error, and a failed condition never as a success. The functions that return the probes
// fail if a command has none.
func TestEveryFailureIsAnError(t *testing.T) {
	t.Parallel()
	for i := 1; i < 256; i++ {
		status := store.Status(i)
		known := backend.StatusOf(&store.Request{Tx: new(store.Transaction)}, status).Reason != "UNSPECIFIED"
		if known && !slices.Contains(conditions, status) && !slices.Contains(failureStatuses, status) {
			t.Errorf("status %d is listed neither as a condition nor as a failure", status)
		}
	}
	in, interfaces := openInjected(t)
	for name, probes := range interfaces {
		for _, status := range failureStatuses {
			for _, fault := range misreported(in, probes, status) {
				t.Errorf("%s: %s", name, fault)
			}
		}
		for _, status := range conditions {
			for _, p := range probes {
				in.swap(status)
				if v, reply := p.send(); v == succeeded {
					t.Errorf("%s: %s: status %d is reported as %s: %q", name, p.name, status, v, reply)
				}
			}
		}
	}
}

// TestEveryFailureCatches checks each interface against a server that turns a failure into a miss, or a success.
func TestEveryFailureCatches(t *testing.T) {
	t.Parallel()
	in, interfaces := openInjected(t)
	for name, probes := range interfaces {
		for _, disguise := range []store.Status{store.NotFound, store.OK} {
			if len(misreported(in, probes[:1], disguise)) == 0 {
				t.Errorf("%s: status %d passes for an error", name, disguise)
			}
		}
	}
}

// wantRows fails the test for each command that is neither covered nor exempt.
func wantRows[Command comparable](t *testing.T, kind string, all, covered, exempt []Command) {
	for _, command := range all {
		if !slices.Contains(covered, command) && !slices.Contains(exempt, command) {
			t.Errorf("the %s %v has no row in the test of failures", kind, command)
		}
	}
}
