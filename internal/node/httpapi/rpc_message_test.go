package httpapi

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb"
	"weensydb/api"
)

func TestMessageService(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), newRig(t, weensydb.Config{}).stubs
	messages := api.NewMessageServiceClient(s.client, s.url)
	must(s.mail.Send(ctx, &api.SendRequest{Mailbox: "m"}))
	m := must(s.mail.Take(ctx, &api.TakeRequest{Mailbox: "m", Ttl: durationpb.New(time.Hour)}))
	extend := &api.ExtendRequest{Mailbox: "m", Number: m.Number, Token: m.Token}
	for _, ttl := range []*durationpb.Duration{nil, {}, {Seconds: -1}, {Seconds: 1 << 40}} {
		extend.Ttl = ttl // none of these may give the message back
		refused(t, api.Reason_REASON_INVALID, errOf(messages.Extend(ctx, extend)))
	}
	extend.Ttl = durationpb.New(2 * time.Hour)
	same(t, must(messages.Extend(ctx, extend)), &api.ExtendResponse{Ttl: extend.Ttl})
	must(messages.Release(ctx, &api.ReleaseRequest{Mailbox: "m", Number: m.Number, Token: m.Token}))
	refused(t, api.Reason_REASON_LEASE_LOST, errOf(messages.Extend(ctx, extend)))
	must(s.mail.Receive(ctx, &api.ReceiveRequest{Mailbox: "m"}))
}
