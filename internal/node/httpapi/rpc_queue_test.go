package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/admission"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

func (s *stubs) queue() api.QueueServiceClient { return api.NewQueueServiceClient(s.client, s.url) }

func enqueue(mailbox, body string, delay *durationpb.Duration) *api.Send {
	return &api.Send{Mailbox: mailbox, Body: []byte(body), Delay: delay}
}

// peekAll returns the messages of a mailbox, and the length of the longest page.
func (s *stubs) peekAll(t *testing.T, mailbox string, pageSize uint32) (all []*api.PeekedMessage, longest int) {
	t.Helper()
	all, longest, err := s.tryPeekAll(t.Context(), mailbox, pageSize)
	testutil.Must(t, err)
	return all, longest
}

func (s *stubs) tryPeekAll(ctx context.Context, mailbox string, size uint32) (all []*api.PeekedMessage, longest int, _ error) {
	for m := (&api.PeekRequest{Mailbox: mailbox, PageSize: size}); ; {
		page, err := s.queue().Peek(ctx, m)
		if err != nil {
			return nil, 0, err
		}
		all = append(all, page.Messages...)
		longest = max(longest, len(page.Messages))
		if m.After = page.NextAfter; m.After == 0 {
			return all, longest, nil
		}
	}
}

// wantMessages compares a mailbox with messages of the form "BODY STATE DELIVERIES".
func (s *stubs) wantMessages(t *testing.T, mailbox string, want ...string) {
	t.Helper()
	all, _ := s.peekAll(t, mailbox, 2)
	var got []string
	for _, m := range all {
		got = append(got, fmt.Sprintf("%s %s %d", m.Body, strings.TrimPrefix(m.State.String(), "STATE_"), m.Deliveries))
		if delayed := m.State == api.PeekedMessage_STATE_DELAYED; (m.Delay != nil) != delayed || (m.Age != nil) == delayed {
			t.Errorf("wrong times in %v", m)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", mailbox, got, want)
	}
}

// checkJobs follows a job through a retry and a fan-out. Its result is stored under key.
func checkJobs(t *testing.T, s *stubs, key string) {
	ctx, take := t.Context(), &api.TakeRequest{Mailbox: "jobs", Ttl: hour, Wait: durationpb.New(testutil.Timeout)}
	must(s.execute(ctx, enqueue("jobs", "job", nil)))
	first := must(s.mail.Take(ctx, take))
	s.wantMessages(t, "jobs", "job LEASED 1")
	release := &api.ReleaseAfterRequest{Lease: first.Lease, Delay: durationpb.New(time.Millisecond)}
	must(s.queue().ReleaseAfter(ctx, release))
	second := must(s.mail.Take(ctx, take))
	refused(t, api.Reason_REASON_LEASE_LOST, errOf(s.queue().ReleaseAfter(ctx, release)))
	if first.Deliveries != 1 || second.Deliveries != 2 || second.Number != first.Number || second.Age == nil {
		t.Errorf("%v follows %v", second, first)
	}
	if ttl := first.Ttl.AsDuration(); ttl > time.Hour || ttl < time.Hour-time.Minute {
		t.Errorf("a lease of an hour has %v left", ttl)
	}

	finish := func(lease *api.Lease) error {
		steps := operations(enqueue("next", "a", nil), enqueue("next", "b", hour), enqueue("next", "c", nil),
			put(key, "result"), &api.AckRequest{Lease: lease})
		return errOf(s.tx.Execute(ctx, &api.ExecuteRequest{Operations: steps, RequestId: fmt.Sprint(lease.Token)}))
	}
	refused(t, api.Reason_REASON_LEASE_LOST, finish(first.Lease))
	s.wantMessages(t, "next")
	testutil.Must(t, finish(second.Lease))
	testutil.Must(t, finish(second.Lease))
	must(s.kv.Get(ctx, get(key)))
	s.wantMessages(t, "jobs")
	s.wantMessages(t, "next", "a READY 0", "b DELAYED 0", "c READY 0")

	take.Mailbox = "next"
	must(s.queue().ReleaseAfter(ctx, &api.ReleaseAfterRequest{Lease: must(s.mail.Take(ctx, take)).Lease, Delay: hour}))
	must(s.queue().ReleaseAfter(ctx, &api.ReleaseAfterRequest{Lease: must(s.mail.Take(ctx, take)).Lease}))
	s.wantMessages(t, "next", "a DELAYED 1", "b DELAYED 0", "c READY 1")
	boxes := must(s.mail.ListMailboxes(ctx, &api.ListMailboxesRequest{})).Mailboxes
	if len(boxes) != 1 || boxes[0].Messages != 3 || boxes[0].Delayed != 2 || boxes[0].MemoryBytes <= boxes[0].Bytes {
		t.Errorf("listed %v", boxes)
	}

	must(s.queue().ReleaseAfter(ctx, &api.ReleaseAfterRequest{Lease: must(s.mail.Take(ctx, take)).Lease, Yield: true}))
	if again := must(s.mail.Take(ctx, take)); again.Deliveries != 3 || again.Attempts != 2 {
		t.Errorf("after a failure and a yield, Take returns %v", again)
	}

	grant := must(s.locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour, Holder: "pod/1"})).Lease
	must(s.execute(ctx, &api.Fence{Lease: grant}, put(key, "fenced")))
	if holder := must(s.locks.ListLocks(ctx, &api.ListLocksRequest{})).Locks[0].Holder; holder != "pod/1" {
		t.Errorf("the holder is %q", holder)
	}
	grant.Identity = "0000000000000001"
	refused(t, api.Reason_REASON_LEASE_LOST, errOf(s.execute(ctx, &api.Fence{Lease: grant}, put(key, "stale"))))
}

func siteOf(t *testing.T, m *clustertest.Member) *site {
	s := serve(t, Options{})
	s.SetNode(m.Node)
	return s
}

func stubsOf(t *testing.T, m *clustertest.Member) *stubs { return siteOf(t, m).stubs(t) }

func TestJobs(t *testing.T) {
	t.Parallel()
	t.Run("single node", func(t *testing.T) { checkJobs(t, newRig(t, weensydb.Config{}).stubs, "k") })
	t.Run("follower", func(t *testing.T) { checkJobs(t, stubsOf(t, clustertest.StartCalm(t, 3, nil).Follower()), "k") })
	t.Run("other shard", func(t *testing.T) {
		c := clustertest.StartSharded(t, 2, 1, nil)
		checkJobs(t, stubsOf(t, c.LeaderOf(1)), c.KeyOn(1, "k"))
	})
}

func TestInvalidJobCalls(t *testing.T) {
	t.Parallel()
	ctx, r := t.Context(), newRig(t, weensydb.Config{})
	_, delivery := r.leases(ctx)
	for _, delay := range []*durationpb.Duration{{Seconds: -1}, {Nanos: -1}, {Seconds: 1 << 40}} {
		release := &api.ReleaseAfterRequest{Lease: delivery, Delay: delay}
		refused(t, api.Reason_REASON_INVALID, errOf(r.queue().ReleaseAfter(ctx, release)))
		refused(t, api.Reason_REASON_INVALID, errOf(r.execute(ctx, enqueue("m", "", delay))))
	}
	for _, name := range []string{"", "a b", strings.Repeat("n", 251)} {
		refused(t, api.Reason_REASON_INVALID, errOf(r.queue().Peek(ctx, &api.PeekRequest{Mailbox: name})))
		refused(t, api.Reason_REASON_INVALID, errOf(r.execute(ctx, enqueue(name, "", nil))))
	}
	largest := strings.Repeat("x", int(node(r.db).ServerConfig().MaxItemSize)-len("m"))
	refused(t, api.Reason_REASON_TOO_LARGE, errOf(r.execute(ctx, enqueue("m", largest+"x", nil))))
	for _, delay := range []*durationpb.Duration{nil, hour} {
		_, err := r.tx.Prepare(ctx, &api.PrepareRequest{Name: "t", Operations: operations(put("k", ""), enqueue("m", "", delay))})
		if refused(t, api.Reason_REASON_INVALID, err); !strings.Contains(fmt.Sprint(err), "cannot send") {
			t.Errorf("Prepare with a send: %v", err)
		}
	}
	r.wantMessages(t, "m", " LEASED 1")
	must(r.execute(ctx, enqueue("m", largest, hour)))

	cache := newRig(t, weensydb.Config{Cache: true})
	refused(t, api.Reason_REASON_NO_LOG, errOf(cache.execute(ctx, enqueue("m", "", nil))))
	refused(t, api.Reason_REASON_NO_LOG, errOf(cache.queue().Peek(ctx, &api.PeekRequest{Mailbox: "m"})))
}

func TestAgesOfMessagesAndLocks(t *testing.T) {
	t.Parallel()
	var skipped atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(skipped.Load())) }
	ctx, r := t.Context(), newRig(t, weensydb.Config{Now: now})
	must(r.execute(ctx, enqueue("m", "", nil), enqueue("m", "", hour)))
	must(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour}))
	skipped.Add(int64(30 * time.Minute))
	r.skipped.Add(int64(30 * time.Minute))
	messages, _ := r.peekAll(t, "m", 0)
	box := must(r.mail.ListMailboxes(ctx, &api.ListMailboxesRequest{})).Mailboxes[0]
	for i, d := range []*durationpb.Duration{
		messages[0].Age, messages[1].Delay, box.Age,
		must(r.mail.Take(ctx, &api.TakeRequest{Mailbox: "m", Ttl: hour})).Age,
		must(r.locks.ListLocks(ctx, &api.ListLocksRequest{})).Locks[0].Since,
	} {
		if d.AsDuration().Round(10*time.Minute) != 30*time.Minute {
			t.Errorf("time %d is %v after half an hour", i, d)
		}
	}
}

func TestRetriedTakeReportsItsLease(t *testing.T) {
	t.Parallel()
	ctx, r := t.Context(), newStoppedRig(t)
	must(r.mail.Send(ctx, &api.SendRequest{Mailbox: "m"}))
	m := &api.TakeRequest{Mailbox: "m", Ttl: durationpb.New(30 * time.Second), RequestId: "id"}
	first := must(r.mail.Take(ctx, m))
	r.skipped.Add(int64(5 * time.Second))
	again := must(r.mail.Take(ctx, m))
	if same(t, again.Lease, first.Lease); again.Ttl.AsDuration() > 25*time.Second || again.Deliveries != 1 {
		t.Errorf("5 seconds after %v, a retry got %v", first, again)
	}
	r.skipped.Add(int64(26 * time.Second))
	refused(t, api.Reason_REASON_LEASE_LOST, errOf(r.mail.Take(ctx, m)))
	must(r.mail.Take(ctx, &api.TakeRequest{Mailbox: "m", Ttl: hour, Wait: minute}))
	refused(t, api.Reason_REASON_LEASE_LOST, errOf(r.mail.Take(ctx, m)))
}

func TestPeekPagesWithinTheBudget(t *testing.T) {
	t.Parallel()
	const count, callers = 3, 8 // two full pages exceed the budget of 4 MiB
	ctx, r := t.Context(), newRig(t, weensydb.Config{Memory: 32 << 20})
	body := bytes.Repeat([]byte("x"), 900<<10)
	for range count {
		must(r.mail.Send(ctx, &api.SendRequest{Mailbox: "large", Body: body}))
		must(r.mail.Send(ctx, &api.SendRequest{Mailbox: "small"}))
	}
	before := must(r.db.Position(ctx))
	if all, longest := r.peekAll(t, "small", 2); len(all) != count || longest > 2 {
		t.Errorf("got %d messages in pages of up to %d", len(all), longest)
	}
	dbtest.InTime(t, admission.StallGrace, func() error {
		return testutil.Concurrently(callers, func(int) error {
			all, longest, err := r.tryPeekAll(ctx, "large", 0)
			if err == nil && (len(all) != count || longest > 2 || !bytes.Equal(all[count-1].Body, body)) {
				t.Errorf("got %d messages in pages of up to %d", len(all), longest)
			}
			return err
		})
	})
	if must(r.db.Position(ctx)) != before {
		t.Error("Peek has logged a record")
	}
	testutil.Eventually(t, "all is released", func() bool { return r.bufferBytes() == 0 })
}

func TestFullMailboxAbortsATransaction(t *testing.T) {
	t.Parallel()
	ctx, r := t.Context(), newRig(t, weensydb.Config{Memory: 32 << 20})
	send := enqueue("m", strings.Repeat("x", 100<<10), nil)
	var err error
	for err == nil {
		_, err = r.execute(ctx, send)
	}
	_, err = r.execute(ctx, put("k", ""), send)
	if refused(t, api.Reason_REASON_MAILBOX_FULL, err); api.FailureOf(err).GetOperation() != 2 {
		t.Errorf("%v blames another operation", err)
	}
	refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.kv.Get(ctx, get("k"))))
	if box := must(r.mail.ListMailboxes(ctx, &api.ListMailboxesRequest{})).Mailboxes[0]; box.FullPercent < 90 {
		t.Errorf("a full mailbox is listed as %v", box)
	}
}

func TestFullMemoryIsDrainedWithRequestIDs(t *testing.T) {
	testutil.SoakOnly(t) // see TestRefusalsOfAFullNode
	t.Parallel()
	ctx, r := t.Context(), newRig(t, weensydb.Config{Memory: 16 << 20, Durability: weensydb.DurabilityNone})
	const mailboxes, jobs = 8, 200
	body := strings.Repeat("x", 2000)
	var err error
	for i := 0; err == nil; i++ {
		err = r.db.Mailbox(fmt.Sprint("m", i%mailboxes)).Send(ctx, []byte(body))
	}
	for err = nil; err == nil; {
		_, err = r.execute(ctx, enqueue("m0", "", nil))
	}
	refused(t, api.Reason_REASON_NO_MEMORY, err)
	must(r.queue().Peek(ctx, &api.PeekRequest{Mailbox: "m0", PageSize: 1}))

	take := func(id string) *api.Lease {
		return must(r.mail.Take(ctx, &api.TakeRequest{Mailbox: "m0", Ttl: hour, RequestId: id})).Lease
	}
	must(r.queue().ReleaseAfter(ctx, &api.ReleaseAfterRequest{Lease: take("delayed"), Delay: hour}))
	move := operations(&api.AckRequest{Lease: take("dead")}, enqueue("m0:dead", body, nil))
	must(r.tx.Execute(ctx, &api.ExecuteRequest{Operations: move, RequestId: "move"}))
	for i := range jobs {
		finish := operations(&api.AckRequest{Lease: take(fmt.Sprint("take", i))}, put(fmt.Sprint("result", i), "done"))
		must(r.tx.Execute(ctx, &api.ExecuteRequest{Operations: finish, RequestId: fmt.Sprint("finish", i)}))
	}
}
