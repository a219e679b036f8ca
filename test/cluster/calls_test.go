//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"weensydb/api"
	"weensydb/internal/testutil"
)

// The keys of the RPC workloads. Each transaction increments the two keys of the pair.
const (
	watched           = "w/"
	counterKey        = watched + "counter"
	leftKey, rightKey = watched + "left", watched + "right"
)

// transient reports whether a call may succeed if it is retried.
func transient(err error) bool {
	failure := api.FailureOf(err)
	if failure == nil {
		return !api.NotExecuted(err)
	}
	return failure.Reason == api.Reason_REASON_UNAVAILABLE || failure.Reason == api.Reason_REASON_CANCELED
}

// retry repeats a call until it has a result. It gives up before the server may forget a request ID.
func retry[Request, Response any](call func(context.Context, *Request) (*Response, error), request *Request) (*Response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Timeout)
	defer cancel()
	for pause := time.Millisecond; ; pause = min(2*pause, 20*time.Millisecond) {
		response, err := call(ctx, request)
		if err == nil || !transient(err) || ctx.Err() != nil {
			return response, err
		}
		time.Sleep(pause)
	}
}

// increments is the workload that counts with gRPC calls, and retries each until it has a reply.
type increments struct {
	kv        api.KVServiceClient
	withoutID bool // the mutant

	mu               sync.Mutex
	started, allowed int
	values           []uint64 // returned to the callers
}

func newIncrements(p *lossyProxy) *increments {
	return &increments{kv: api.NewKVServiceClient(p.client, p.url, connect.WithGRPC())}
}

// allow lets the callers go on until they have made total increments.
func (w *increments) allow(total int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.allowed = total
}

func (w *increments) finished() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.values)
}

func (w *increments) step(*rand.Rand) (bool, error) {
	w.mu.Lock()
	if w.started == w.allowed {
		w.mu.Unlock()
		time.Sleep(10 * time.Millisecond)
		return true, nil
	}
	w.started++
	request := &api.IncrementRequest{Key: []byte(counterKey), Delta: 1, Initial: new(uint64(1)), RequestId: fmt.Sprint("increment ", w.started)}
	w.mu.Unlock()
	if w.withoutID {
		request.RequestId = ""
	}
	reply, err := retry(w.kv.Increment, request)
	if err != nil {
		return false, fmt.Errorf("%s: %w", request.RequestId, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.values = append(w.values, reply.Value)
	return true, nil
}

var (
	errCounter = errors.New("wrong counter")
	errValues  = errors.New("wrong returned values")
)

// verify checks that the counter is total, and that the callers got each of 1 to total once.
func (w *increments) verify(total int) error {
	reply, err := retry(w.kv.Get, &api.GetRequest{Key: []byte(counterKey)})
	if err != nil {
		return err
	}
	if got := string(reply.Item.Value); got != fmt.Sprint(total) {
		err = fmt.Errorf("%w: %s after %d increments", errCounter, got, total)
	}
	if len(w.values) != total {
		return errors.Join(err, fmt.Errorf("%w: %d of %d", errValues, len(w.values), total))
	}
	for i, value := range slices.Sorted(slices.Values(w.values)) {
		if value != uint64(i+1) {
			return errors.Join(err, fmt.Errorf("%w: %d in place of %d", errValues, value, i+1))
		}
	}
	return err
}

// changes is the workload of puts, deletes and transactions for the watchers.
type changes struct {
	kv           api.KVServiceClient
	transactions api.TransactionServiceClient
	pairs        uint64 // transactions so far
}

func (w *changes) putOrDelete(rng *rand.Rand) (_ bool, err error) {
	key := fmt.Append(nil, watched, "item/", rng.IntN(40))
	if rng.IntN(3) > 0 {
		_, err = retry(w.kv.Put, &api.PutRequest{Key: key, Value: fmt.Append(nil, rng.Uint64())})
	} else if _, err = retry(w.kv.Delete, &api.DeleteRequest{Key: key}); connect.CodeOf(err) == connect.CodeNotFound {
		err = nil
	}
	return true, err
}

// transact must have only one worker.
func (w *changes) transact(*rand.Rand) (bool, error) {
	w.pairs++
	request := &api.ExecuteRequest{RequestId: fmt.Sprint("transaction ", w.pairs)}
	for _, key := range []string{leftKey, rightKey} {
		increment := &api.IncrementRequest{Key: []byte(key), Delta: 1, Initial: new(uint64(1))}
		request.Operations = append(request.Operations, &api.Operation{Kind: &api.Operation_Increment{Increment: increment}})
	}
	reply, err := retry(w.transactions.Execute, request)
	if err == nil && (reply.Results[0].GetIncrement().GetValue() != w.pairs || reply.Results[1].GetIncrement().GetValue() != w.pairs) {
		err = fmt.Errorf("%s returns %v", request.RequestId, reply)
	}
	return true, err
}

// attempts is the workload that checks what errors promise. It puts each key once, without a retry.
type attempts struct {
	kv       api.KVServiceClient
	next     atomic.Int64
	outcomes [unknown + 1]atomic.Int64
	byKey    sync.Map // of outcomes
}

// shortDeadlines gives the server a deadline that may pass at any stage of a call. The caller itself
// keeps waiting, so that it learns what the server reports.
type shortDeadlines struct{ client *http.Client }

func (d shortDeadlines) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Connect-Timeout-Ms", fmt.Sprint(1<<testutil.N(8)))
	return d.client.Do(r)
}

func (w *attempts) step(*rand.Rand) (bool, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Timeout)
	defer cancel()
	key, o := fmt.Sprint(watched, "once/", w.next.Add(1)), unknown
	switch _, err := w.kv.Put(ctx, &api.PutRequest{Key: []byte(key)}); {
	case err == nil:
		o = answered
	case !transient(err):
		return false, fmt.Errorf("put %s: %w", key, err)
	case api.NotExecuted(err):
		o = refused
	}
	w.byKey.Store(key, o)
	w.outcomes[o].Add(1)
	return o == answered, nil
}

func (w *attempts) verify(database contents) (err error) {
	for key, o := range w.byKey.Range {
		switch _, exists := database[key.(string)]; {
		case o == answered && !exists:
			err = errors.Join(err, fmt.Errorf("the put of %s was acknowledged, but is lost", key))
		case o == refused && exists:
			err = errors.Join(err, fmt.Errorf("the put of %s was reported as not executed, but took effect", key))
		}
	}
	return err
}
