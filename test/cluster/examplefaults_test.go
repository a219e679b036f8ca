//go:build integration && linux

package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
	"weensydb/internal/testutil"
)

// A lossyRelay passes calls to a node, but stays silent at the first ones of some methods. It loses the reply of
// a call that grants a lease, and the request of any other.
type lossyRelay struct {
	node http.Handler

	mu     sync.Mutex      // guards the rest
	losses map[string]int  // that remain, by method
	leases map[string]bool // that were granted
}

func (l *lossyRelay) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	method, reply := path.Base(r.URL.Path), httptest.NewRecorder()
	grants := method == "Take" || method == "Lock"
	l.mu.Lock()
	lost := l.losses[method] > 0
	l.losses[method]--
	l.mu.Unlock()
	if grants || !lost {
		l.node.ServeHTTP(reply, r)
	}
	var granted struct{ Lease json.RawMessage }
	if grants && json.Unmarshal(reply.Body.Bytes(), &granted) == nil && granted.Lease != nil {
		l.mu.Lock()
		l.leases[string(granted.Lease)] = true
		l.mu.Unlock()
	}
	if lost {
		io.Copy(io.Discard, r.Body) // so that the server notices when the client gives up
		<-r.Context().Done()
		return
	}
	w.Header().Set("Content-Type", reply.Header().Get("Content-Type"))
	w.WriteHeader(reply.Code)
	w.Write(reply.Body.Bytes())
}

func (n *node) sendJob(name string, seconds int) {
	body := fmt.Appendf(nil, `{"name": %q, "seconds": %d}`, name, seconds)
	_, err := n.mailboxes().Send(n.t.Context(), &api.SendRequest{Mailbox: "jobs", Body: body})
	check(n.t, err)
}

// TestExamplesKeepLeasesAtSilentNodes loses the grant of a lease, its first renewal, and the transactions
// for longer than that lease would last.
func TestExamplesKeepLeasesAtSilentNodes(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, python, "node")
	for _, example := range examples {
		t.Run(filepath.Base(example[1]), func(t *testing.T) {
			t.Parallel()
			n := newNode(t, "the single node", "")
			n.start()
			watcher := startExample(t, example, "watch", t.Output(), n)
			n.sendJob("a", 0)
			var relays []*lossyRelay
			for _, command := range []string{"work", "add"} {
				relay := &lossyRelay{
					node:   httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.http}),
					losses: map[string]int{"Take": 1, "Lock": 1, "Extend": 1, "Renew": 1, "Execute": 3},
					leases: map[string]bool{},
				}
				server := httptest.NewServer(relay)
				t.Cleanup(server.Close)
				child := startExampleAt(t, example, command, t.Output(), []string{"LEASE_SECONDS=6"}, server.Listener.Addr().String())
				fmt.Fprintln(child.Stdin, 1)
				relays = append(relays, relay)
			}
			readLines(t, watcher, len(relays))
			for _, relay := range relays {
				relay.mu.Lock()
				if len(relay.leases) != 1 {
					t.Errorf("got the leases %v, want one", relay.leases)
				}
				relay.mu.Unlock()
			}
		})
	}
}

// TestExamplesKeepJobsAtASilentLeader pauses the leader while it serves workers that have a job.
func TestExamplesKeepJobsAtASilentLeader(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, python, "node")
	b := startTestbed(t, failoverTimeout)
	leader := b.settle()
	survivors := b.others(leader)
	workers := startExamples(t, "work", leader, survivors[0], survivors[1])
	b.await("the workers wait", func() bool {
		reply, err := leader.mailboxes().ListMailboxes(t.Context(), &api.ListMailboxesRequest{})
		check(t, err)
		return len(reply.Mailboxes) == 1 && int(reply.Mailboxes[0].Waiters) == len(workers)
	})
	for i := range workers {
		leader.sendJob(fmt.Sprint(i), 1)
	}
	leader.signal(syscall.SIGSTOP)
	queue := api.NewQueueServiceClient(&web, "http://"+b.leaderAmong(survivors).http)
	b.await("the jobs are done", func() bool {
		page, err := queue.Peek(t.Context(), &api.PeekRequest{Mailbox: "jobs"})
		if api.FailureOf(err).GetReason() == api.Reason_REASON_UNAVAILABLE {
			return false
		}
		check(t, err)
		for _, job := range page.Messages {
			if job.Deliveries > 1 {
				t.Fatalf("the job %s runs again", job.Body)
			}
		}
		return len(page.Messages) == 0
	})
	leader.kill()
}

// TestExamplesYieldJobs stops workers during a job that has more deliveries than they allow attempts, and then
// an idle one.
func TestExamplesYieldJobs(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, python, "node")
	for _, example := range examples {
		t.Run(filepath.Base(example[1]), func(t *testing.T) {
			t.Parallel()
			n := newNode(t, "the single node", "")
			n.start()
			testutil.Eventually(t, "the node is ready", n.ready)
			stopWhen := func(signal syscall.Signal, what string, holds func(*api.Mailbox) bool) {
				worker := startExample(t, example, "work", t.Output(), n)
				testutil.Eventually(t, what, func() bool {
					reply, err := n.mailboxes().ListMailboxes(t.Context(), &api.ListMailboxesRequest{})
					check(t, err)
					return len(reply.Mailboxes) == 1 && holds(reply.Mailboxes[0])
				})
				check(t, worker.Process.Signal(signal))
				check(t, worker.Stop())
			}
			n.sendJob("endless", 3600)
			take := func() *api.TakeResponse {
				job, err := n.mailboxes().Take(t.Context(), &api.TakeRequest{Mailbox: "jobs", Ttl: durationpb.New(time.Hour)})
				check(t, err)
				return job
			}
			queue := api.NewQueueServiceClient(&web, "http://"+n.http)
			for range 5 {
				_, err := queue.ReleaseAfter(t.Context(), &api.ReleaseAfterRequest{Lease: take().Lease, Yield: true})
				check(t, err)
			}
			for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
				stopWhen(signal, "the worker has the job", func(box *api.Mailbox) bool { return box.Leased == 1 })
			}
			if job := take(); job.Attempts != 1 || job.Deliveries != 8 {
				t.Errorf("the job has %d attempts and %d deliveries", job.Attempts, job.Deliveries)
			}
			stopWhen(syscall.SIGTERM, "the worker waits", func(box *api.Mailbox) bool { return box.Waiters == 1 })
		})
	}
}
