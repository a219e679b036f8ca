package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/node/assembly"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/testutil/late"
	"weensydb/internal/testutil/linear"
)

// A frontEnd performs the operations of a history.
type frontEnd func(op linear.Op) (linear.Answer, error)

func textFrontEnd(t *testing.T, addr string) frontEnd {
	c := testutil.Dial(t, addr)
	in := bufio.NewReader(c)
	return func(op linear.Op) (linear.Answer, error) {
		c.SetDeadline(time.Now().Add(testutil.Timeout))
		if _, err := io.WriteString(c, op.Encode()); err != nil {
			return linear.Answer{}, err
		}
		return op.ReadAnswer(in)
	}
}

func embeddedFrontEnd(ctx context.Context, db *weensydb.DB) frontEnd {
	statuses := map[error]linear.Status{weensydb.ErrNotFound: linear.NotFound, weensydb.ErrExists: linear.Exists}
	return func(op linear.Op) (got linear.Answer, err error) {
		switch key, value := op.KeyName(), []byte(op.Value); {
		case op.Verb == linear.Get:
			var it weensydb.Item
			if it, err = db.Get(ctx, key); err == nil {
				got.Value, got.Token = new(string(it.Value)), it.CAS
			}
		case op.Verb == linear.Remove:
			err = db.Delete(ctx, key)
		case op.Verb == linear.Count:
			var n uint64
			if n, err = db.Increment(ctx, key, op.Delta); err == nil {
				got.Value = new(fmt.Sprint(n))
			}
		case op.Verb == linear.Exch:
			err = db.Exchange(ctx, key, linear.KeyName(op.Group, op.Other))
		case op.Mode == linear.ModeAdd:
			err = db.Add(ctx, key, value)
		case op.Token != 0:
			err = db.CompareAndSwap(ctx, weensydb.Item{Key: key, Value: value, CAS: op.Token})
		default:
			err = db.Set(ctx, key, value)
		}
		if errors.Is(err, weensydb.ErrNotStored) { // for Add, it also matches ErrExists
			return linear.Answer{Status: linear.NotStored}, nil
		}
		if status, ok := statuses[errors.Unwrap(err)]; ok {
			return linear.Answer{Status: status}, nil
		}
		return got, err
	}
}

func rpcFrontEnd(ctx context.Context, s *stubs) frontEnd {
	statuses := map[api.Reason]linear.Status{
		api.Reason_REASON_NOT_FOUND: linear.NotFound, api.Reason_REASON_EXISTS: linear.NotStored, api.Reason_REASON_CAS_MISMATCH: linear.Exists,
	}
	return func(op linear.Op) (got linear.Answer, err error) {
		switch key, m := []byte(op.KeyName()), put(op.KeyName(), op.Value); op.Verb {
		case linear.Get:
			var reply *api.GetResponse
			if reply, err = s.kv.Get(ctx, get(op.KeyName())); err == nil {
				got.Value, got.Token = new(string(reply.Item.Value)), reply.Item.Cas
			}
		case linear.Remove:
			_, err = s.kv.Delete(ctx, &api.DeleteRequest{Key: key})
		case linear.Count:
			var reply *api.IncrementResponse
			if reply, err = s.kv.Increment(ctx, &api.IncrementRequest{Key: key, Delta: int64(op.Delta)}); err == nil {
				got.Value = new(fmt.Sprint(reply.Value))
			}
		case linear.Exch:
			_, err = s.execute(ctx, &api.Exchange{Key: key, OtherKey: []byte(linear.KeyName(op.Group, op.Other))})
		default:
			if op.Mode == linear.ModeAdd {
				m.Condition = &api.PutRequest_IfExists{}
			} else if op.Token != 0 {
				m.Condition = &api.PutRequest_IfCas{IfCas: op.Token}
			}
			_, err = s.kv.Put(ctx, m)
		}
		if status, ok := statuses[api.FailureOf(err).GetReason()]; ok {
			return linear.Answer{Status: status}, nil
		}
		return got, err
	}
}

// routedRig is a single node whose front ends reach the engine through route.
func routedRig(t *testing.T, route assembly.Route) *rig {
	c := dbtest.WithLongTimeouts(weensydb.Config{Dir: t.TempDir(), Memcache: []string{"127.0.0.1:0"}})
	db := must(assembly.Open(config.Settings(c), route))
	t.Cleanup(func() { db.Close() })
	r := &rig{site: serve(t, Options{}), db: (*weensydb.DB)(db)}
	r.stubs = r.site.stubs(t)
	r.SetDB(r.db)
	return r
}

// checkHistory has clients of all three front ends work on the same two counters at once.
func checkHistory(t *testing.T, r *rig) error {
	history := linear.NewHistory(make([]linear.Group, 1))
	var clients sync.WaitGroup
	for i := range 6 {
		perform := []frontEnd{textFrontEnd(t, r.db.MemcacheAddr()), rpcFrontEnd(t.Context(), r.stubs), embeddedFrontEnd(t.Context(), r.db)}[i%3]
		rng, id, tokens := rand.New(rand.NewPCG(1, uint64(i))), history.NewClient(), [2]uint64{}
		clients.Go(func() {
			for step := range 100 {
				op := linear.Op{Dialect: linear.Classic, Key: rng.IntN(2), Value: fmt.Sprint(1_000_000*(i+1) + 1000*step)}
				switch rng.IntN(9) {
				case 0:
					op.Verb = linear.Store
				case 1:
					op.Verb, op.Mode = linear.Store, linear.ModeAdd
				case 2:
					op.Verb, op.Token = linear.Store, tokens[op.Key]
				case 3:
					op.Verb = linear.Remove
				case 4:
					op.Verb, op.Delta = linear.Count, 1
				case 5:
					op.Verb, op.Other = linear.Exch, 1-op.Key
				default:
					op.Verb, op.ShowToken = linear.Get, true
				}
				called := history.Now()
				got, err := perform(op)
				if err != nil {
					t.Errorf("client %d: %v: %v", i, op, err)
					return
				}
				history.Add(id, op, called, got)
				tokens[op.Key] = cmp.Or(got.Token, tokens[op.Key])
			}
		})
	}
	clients.Wait()
	return history.Check()
}

func TestLateBackendIsLinearizable(t *testing.T) {
	t.Parallel()
	if err := checkHistory(t, routedRig(t, late.Route)); err != nil {
		t.Error(err)
	}
}

// deletesNothing acknowledges a delete without executing it.
type deletesNothing struct{ backend.Backend }

func (b deletesNothing) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	if req.Op == store.Delete {
		req.Op = store.Peek
	}
	return b.Backend.Execute(req, res, t)
}

func TestLateBackendHistoryCatches(t *testing.T) {
	t.Parallel()
	r := routedRig(t, func(engine backend.Backend) (backend.Backend, func()) { return late.Route(deletesNothing{engine}) })
	if v, ok := errors.AsType[*linear.Violation](checkHistory(t, r)); !ok || v.Undecided() {
		t.Error("lost deletes were not noticed")
	}
}

// TestLateBackendWaitsAndLists covers what a history lacks: waits that are abandoned, and queries.
func TestLateBackendWaitsAndLists(t *testing.T) {
	t.Parallel()
	r, ctx := routedRig(t, late.Route), t.Context()
	held := must(r.db.Mutex("l").Lock(ctx))
	impatient, cancel := context.WithCancel(ctx)
	gaveUp, granted := make(chan error), make(chan error)
	go func() { gaveUp <- errOf(r.db.Mutex("l").Lock(impatient)) }()
	go func() {
		gaveUp <- errOf(r.locks.Lock(impatient, &api.LockRequest{Names: []string{"l"}, Ttl: hour, Wait: hour}))
	}()
	r.awaitWaiters(t, 2)
	go func() {
		granted <- errOf(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour, Wait: hour}))
	}()
	r.awaitWaiters(t, 3)
	cancel()
	if first, second := <-gaveUp, <-gaveUp; first == nil || second == nil {
		t.Error("an abandoned wait got the lock")
	}
	r.awaitWaiters(t, 1)
	if err := cmp.Or(held.Unlock(ctx), <-granted); err != nil {
		t.Fatal(err)
	}

	value := strings.Repeat("v", 100_000) // more than a call may use without the budget
	must(r.execute(ctx, put("a", value), put("b", value)))
	listed := 0
	for it, err := range r.db.All(ctx, "") {
		if listed++; err != nil || string(it.Value) != value {
			t.Errorf("All: %q has %d bytes: %v", it.Key, len(it.Value), err)
		}
	}
	page, status := must(r.kv.List(ctx, &api.ListRequest{})), must(api.NewStatusServiceClient(r.stubs.client, r.stubs.url).GetStatus(ctx, &api.GetStatusRequest{}))
	if listed != 2 || len(page.Items) != 2 || status.Items != 2 || page.Identity != must(r.db.Identity(ctx)) || len(must(r.db.Locks(ctx, ""))) != 1 {
		t.Errorf("All saw %d items, List %d in the database %q, and GetStatus %d", listed, len(page.Items), page.Identity, status.Items)
	}
	if results := must(r.execute(ctx, get("a"), get("b"))).Results; string(results[1].GetGet().Item.Value) != value {
		t.Error("a transaction read another value")
	}
	testutil.Eventually(t, "the calls have returned their memory", func() bool { return r.bufferBytes() == 0 })
}

func TestEveryStatusHasAReason(t *testing.T) {
	for op := range store.Advance {
		for i := 1; i < 256; i++ {
			coordinate := backend.Coordinate(lock.Request{Op: lock.Op(op)})
			coordinate.Lock.Answer.Status = lock.Status(i)
			for _, s := range []*backend.Status{
				backend.StatusOf(&store.Request{Op: op}, store.Status(i)), backend.StatusOf(&coordinate, store.Status(i)), backend.StatusOf(&coordinate, store.OK),
			} {
				if _, ok := api.Reason_value["REASON_"+s.Reason]; !ok || s.Message == "" {
					t.Fatalf("status %d of operation %d: %+v", i, op, s)
				}
			}
		}
	}
}
