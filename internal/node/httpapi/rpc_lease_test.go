package httpapi

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"weensydb"
	"weensydb/api"
)

// leases takes the lock "l" and a new message of the mailbox "m".
func (s *stubs) leases(ctx context.Context) (grant, delivery *api.Lease) {
	grant = must(s.locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour})).Lease
	must(s.mail.Send(ctx, &api.SendRequest{Mailbox: "m"}))
	return grant, must(s.mail.Take(ctx, &api.TakeRequest{Mailbox: "m", Ttl: hour})).Lease
}

// leaseCalls returns every call that accepts a lease, by name.
func (s *stubs) leaseCalls(ctx context.Context, grant, delivery *api.Lease) map[string]func() error {
	messages := api.NewMessageServiceClient(s.client, s.url)
	fence, ack := &api.Fence{Lease: grant}, &api.AckRequest{Lease: delivery}
	prepare := func(m proto.Message) error {
		return errOf(s.tx.Prepare(ctx, &api.PrepareRequest{Name: "t", Operations: operations(put("k", "v"), m)}))
	}
	return map[string]func() error{
		"Renew":   func() error { return errOf(s.locks.Renew(ctx, &api.RenewRequest{Lease: grant, Ttl: hour})) },
		"Unlock":  func() error { return errOf(s.locks.Unlock(ctx, &api.UnlockRequest{Lease: grant})) },
		"Ack":     func() error { return errOf(s.mail.Ack(ctx, ack)) },
		"Extend":  func() error { return errOf(messages.Extend(ctx, &api.ExtendRequest{Lease: delivery, Ttl: hour})) },
		"Release": func() error { return errOf(messages.Release(ctx, &api.ReleaseRequest{Lease: delivery})) },

		"ReleaseAfter": func() error {
			return errOf(s.queue().ReleaseAfter(ctx, &api.ReleaseAfterRequest{Lease: delivery, Delay: hour}))
		},
		"Execute fence": func() error { return errOf(s.execute(ctx, put("k", "v"), fence)) },
		"Execute ack":   func() error { return errOf(s.execute(ctx, put("k", "v"), ack)) },
		"Prepare fence": func() error { return prepare(fence) },
		"Prepare ack":   func() error { return prepare(ack) },
	}
}

func TestLeaseIsValidOnlyInItsDatabase(t *testing.T) {
	t.Parallel()
	ctx, former := t.Context(), newRig(t, weensydb.Config{})
	staleGrant, staleDelivery := former.leases(ctx)
	if identity := must(former.db.Identity(ctx)); staleGrant.Identity != identity || staleDelivery.Identity != identity {
		t.Errorf("database %s issued %v and %v", identity, staleGrant, staleDelivery)
	}
	for name := range former.leaseCalls(ctx, nil, nil) {
		db := open(t, weensydb.Config{Dir: t.TempDir()})
		former.SetDB(db)
		grant, delivery := former.leases(ctx)
		if grant.Number != staleGrant.Number || delivery.Token != staleDelivery.Token {
			t.Fatalf("the new database has other tokens: %v and %v", grant, delivery)
		}
		before := must(db.Position(ctx))
		refused(t, api.Reason_REASON_LEASE_LOST, former.leaseCalls(ctx, staleGrant, staleDelivery)[name]())
		if must(db.Position(ctx)) != before {
			t.Errorf("%s with a lease of another database has logged a record", name)
		}
		if err := former.leaseCalls(ctx, grant, delivery)[name](); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		db.Close()
	}
}

func TestLeaseSurvivesARestart(t *testing.T) {
	t.Parallel()
	ctx, config := t.Context(), weensydb.Config{Dir: t.TempDir()}
	r := newRig(t, config)
	grant, delivery := r.leases(ctx)
	r.db.Close()
	must(newRig(t, config).execute(ctx, &api.Fence{Lease: grant}, &api.AckRequest{Lease: delivery}))
}

func TestInvalidLeases(t *testing.T) {
	t.Parallel()
	ctx, r := t.Context(), newRig(t, weensydb.Config{})
	grant, delivery := r.leases(ctx)
	anonymous := &api.Lease{Name: grant.Name, Number: grant.Number}
	oversized := &api.Lease{Identity: grant.Identity, Name: strings.Repeat("n", 251)}
	for _, lease := range []*api.Lease{nil, {}, anonymous, oversized} {
		for _, call := range r.leaseCalls(ctx, lease, lease) {
			refused(t, api.Reason_REASON_INVALID, call())
		}
	}
	refused(t, api.Reason_REASON_INVALID, errOf(r.locks.Unlock(ctx, &api.UnlockRequest{Lease: grant, Name: "l"})))
	refused(t, api.Reason_REASON_INVALID, errOf(r.locks.Unlock(ctx, &api.UnlockRequest{Lease: grant, Fence: 1})))
	refused(t, api.Reason_REASON_INVALID, errOf(r.mail.Ack(ctx, &api.AckRequest{Lease: delivery, Token: 1})))
	must(r.execute(ctx, &api.Fence{Lease: grant}, &api.AckRequest{Lease: delivery}))
}
