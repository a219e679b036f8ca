package httpapi

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
)

// removeAll follows the pages of a removal, and adds them up.
func (s *stubs) removeAll(t *testing.T, m *api.RemoveMessagesRequest) (*api.RemoveMessagesResponse, error) {
	sum := new(api.RemoveMessagesResponse)
	for {
		page, err := api.NewBacklogServiceClient(s.client, s.url).RemoveMessages(t.Context(), m)
		if err != nil {
			return sum, err
		}
		sum.Removed += page.Removed
		sum.Skipped += page.Skipped
		if m.After = page.NextAfter; m.After == 0 {
			return sum, nil
		}
	}
}

func (s *stubs) lastNumber(t *testing.T, mailbox string) uint64 {
	return must(s.mail.ListMailboxes(t.Context(), &api.ListMailboxesRequest{Prefix: mailbox})).Mailboxes[0].LastNumber
}

func checkRemoval(t *testing.T, s *stubs) {
	ctx := t.Context()
	must(s.execute(ctx, enqueue("dead", "leased", nil), enqueue("dead", "a", nil), enqueue("dead", "delayed", hour),
		enqueue("dead", "b", nil), enqueue("dead", "c", nil)))
	must(s.mail.Take(ctx, &api.TakeRequest{Mailbox: "dead", Ttl: hour}))
	m := &api.RemoveMessagesRequest{Mailbox: "dead", Last: s.lastNumber(t, "dead"), Target: new("jobs"), PageSize: 2}
	must(s.execute(ctx, enqueue("dead", "later", nil)))
	want := func(removed, skipped uint32) {
		t.Helper()
		sum, err := s.removeAll(t, m)
		testutil.Must(t, err)
		same(t, sum, &api.RemoveMessagesResponse{Removed: removed, Skipped: skipped})
	}
	want(3, 2)
	want(0, 2)
	s.wantMessages(t, "jobs", "a READY 0", "b READY 0", "c READY 0")

	m.Target, m.Delayed = nil, true
	want(1, 1)
	s.wantMessages(t, "dead", "leased LEASED 1", "later READY 0")

	m = &api.RemoveMessagesRequest{Mailbox: "jobs", Last: s.lastNumber(t, "jobs"), Target: new("jobs"), PageSize: 1}
	want(3, 0)
	s.wantMessages(t, "jobs", "a READY 0", "b READY 0", "c READY 0")
}

func TestRemoveMessages(t *testing.T) {
	t.Parallel()
	t.Run("single node", func(t *testing.T) { checkRemoval(t, newRig(t, weensydb.Config{}).stubs) })
	t.Run("follower", func(t *testing.T) { checkRemoval(t, stubsOf(t, clustertest.StartCalm(t, 3, nil).Follower())) })
	t.Run("other shard", func(t *testing.T) { checkRemoval(t, stubsOf(t, clustertest.StartSharded(t, 2, 1, nil).LeaderOf(1))) })
}

func TestRefusedMoveLosesNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{Quotas: must(weensydb.LoadQuotas(testutil.TempFile(t, "full 1B\n")))})
	must(r.execute(t.Context(), enqueue("dead", "delayed", hour), enqueue("dead", "ready", nil)))
	move := func(target string, last uint64) error {
		return errOf(r.removeAll(t, &api.RemoveMessagesRequest{Mailbox: "dead", Last: last, Delayed: true, Target: &target}))
	}
	last := r.lastNumber(t, "dead")
	for _, err := range []error{move("", last), move("a b", last), move("jobs", 0)} {
		refused(t, api.Reason_REASON_INVALID, err)
	}
	r.wantMessages(t, "dead", "delayed DELAYED 0", "ready READY 0")
	began := time.Now()
	refused(t, api.Reason_REASON_NO_MEMORY, move("full", last))
	second := "ready READY 1"
	if all, _ := r.peekAll(t, "dead", 0); len(all) == 2 && all[1].Deliveries == 0 && time.Since(began) > time.Second {
		second = "ready READY 0" // a page ends after a second
	}
	r.wantMessages(t, "dead", "delayed DELAYED 1", second)
	r.wantMessages(t, "full")
}

func TestMoveFillsItsTarget(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{Quotas: must(weensydb.LoadQuotas(testutil.TempFile(t, "small 55KiB\n")))})
	var want []string
	for i := range 20 {
		body := fmt.Sprintf("%010000d", i)
		must(r.execute(t.Context(), enqueue("dead", body, nil)))
		want = append(want, body+" READY 0")
	}
	sum, err := r.removeAll(t, &api.RemoveMessagesRequest{Mailbox: "dead", Last: r.lastNumber(t, "dead"), Target: new("small")})
	refused(t, api.Reason_REASON_NO_MEMORY, err)
	r.wantMessages(t, "small", want[:5]...)
	if left, _ := r.peekAll(t, "dead", 0); sum.Removed != 5 || len(left) != 15 {
		t.Errorf("%d messages were moved, and %d are left", sum.Removed, len(left))
	}
}

func TestCanceledRemovalKeepsDelays(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{})
	for range 100 {
		must(r.execute(t.Context(), enqueue("jobs", "", hour)))
	}
	m := &api.RemoveMessagesRequest{Mailbox: "jobs", Last: r.lastNumber(t, "jobs"), Delayed: true}
	for millis := range 8 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(millis+1)*time.Millisecond)
		api.NewBacklogServiceClient(r.client, r.url).RemoveMessages(ctx, m)
		cancel()
	}
	testutil.Eventually(t, "only delayed messages", func() bool {
		boxes := must(r.mail.ListMailboxes(t.Context(), &api.ListMailboxesRequest{})).Mailboxes
		return len(boxes) == 0 || boxes[0].Delayed == boxes[0].Messages
	})
}

func TestMoveNeedsRightsOnItsTarget(t *testing.T) {
	t.Parallel()
	s := guardedSite(t, auth.Files{AuthFile: authtest.File(t, "shop secret read,write shop:")}).stubs(t, as("shop", "secret"))
	must(s.execute(t.Context(), enqueue("shop:dead", "job", nil)))
	m := &api.RemoveMessagesRequest{Mailbox: "shop:dead", Last: s.lastNumber(t, "shop:dead"), Target: new("billing:jobs")}
	refused(t, api.Reason_REASON_DENIED, errOf(s.removeAll(t, m)))
	s.wantMessages(t, "shop:dead", "job READY 0")
}

func TestRemoveMessagesOfAFullDatabase(t *testing.T) {
	testutil.SoakOnly(t) // see TestRemoveMessages
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{Memory: 32 << 20, Durability: weensydb.DurabilityNone}), t.Context()
	for i := range 40 {
		must(r.execute(ctx, enqueue("dead", strings.Repeat("m", i%4*(20<<10)), nil)))
	}
	for i, size := 0, 64<<10; size > 0; i++ {
		if r.db.Set(ctx, fmt.Sprint(i), make([]byte, size)) != nil {
			size /= 2
		}
	}
	m := &api.RemoveMessagesRequest{Mailbox: "dead", Last: r.lastNumber(t, "dead"), Target: new("jobs")}
	same(t, must(r.removeAll(t, m)), &api.RemoveMessagesResponse{Removed: 40})
	m = &api.RemoveMessagesRequest{Mailbox: "jobs", Last: r.lastNumber(t, "jobs")}
	same(t, must(r.removeAll(t, m)), &api.RemoveMessagesResponse{Removed: 40})
}
