package backend_test

import (
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// The bytes are those of version 0.3.0, whose nodes share a cluster with later ones during an upgrade.
func TestStatusBytes(t *testing.T) {
	result := func(c *backend.Codec, res *store.Result) {
		c.Result(&store.Request{Tx: new(store.Transaction)}, res, true)
	}
	vote := func(c *backend.Codec, res *store.Result) { c.Vote(new(store.Transaction), res) }
	reply := func(c *backend.Codec, res *store.Result) { c.ReplyStatus(&res.Status) }
	for _, c := range []struct {
		name   string
		code   func(*backend.Codec, *store.Result)
		status store.Status
		want   string
	}{
		{"skipped result", result, backend.Skipped, "\x0a\x00\x00\x00"},
		{"result from another shard", result, store.Elsewhere, "\x2c\x00\x00\x00"},
		{"unavailable shard", result, backend.Unavailable, "\xfa\x03\x00\x00\x00\x00\x00\x00"},
		{"busy shard", result, backend.ShardBusy, "\xfb\x03\x00\x00\x00\x00\x01\x00\x00\x00\x00"},
		{"large vote", vote, backend.VoteTooLarge, "\x0a\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"},
		{"vote of a busy log", vote, store.LogBusy, "\x10\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"},
		{"pending reply", reply, backend.Pending, "\x08"},
		{"overflowed export", reply, backend.ExportOverflow, "\x0e"},
		{"reply of a full disk", reply, store.NoDisk, "\x07"},
	} {
		var out backend.Codec
		sent := store.Result{Outcome: store.Outcome{Status: c.status}}
		c.code(&out, &sent)
		if string(out.Data) != c.want || sent.Status != c.status {
			t.Errorf("%s: encoded as %q, want %q; the sender's status is then %d", c.name, out.Data, c.want, sent.Status)
		}
		var got store.Result
		in := backend.Decoder([]byte(c.want))
		c.code(&in, &got)
		if in.Bad || len(in.Data) > 0 || got.Status != c.status {
			t.Errorf("%s: decoded as status %d, want %d; %+v", c.name, got.Status, c.status, in)
		}
	}
}

func TestNextReportsASkippedRequest(t *testing.T) {
	var w backend.Window
	ticket := backend.NewTicket(func() {})
	w.Brief = true
	w.Deliver(ticket, []byte("\x0b\x00\x00\x00\x00\x00\x64"), true, store.OK) // a value of 100 bytes did not fit
	var res store.Result
	ticket.Collect(new(store.Request), &res)
	if res.Status != backend.Skipped || !w.Skipped || ticket.Need != 100 {
		t.Errorf("status %d, Skipped %t, Need %d", res.Status, w.Skipped, ticket.Need)
	}
}
