package handshake

import (
	"context"
	"net"
	"testing"
	"testing/synctest"

	"weensydb/internal/testutil"
)

// roundRobin resolves the name db:1 to its addresses in turn.
type roundRobin struct {
	addrs []string
	dials int
}

func (r *roundRobin) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if addr == "db:1" {
		addr = r.addrs[r.dials%len(r.addrs)]
		r.dials++
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func (r *roundRobin) LookupHost(context.Context, string) ([]string, error) { return nil, nil }

// Virtual time stands still during a dial, so the confirmation does not expire.
func TestNewConnectionsFollowTheConfirmedOne(t *testing.T) { synctest.Test(t, checkConfirmedAddress) }

func checkConfirmedAddress(t *testing.T) {
	first, second := testutil.Listen(t), testutil.Listen(t)
	names := &roundRobin{addrs: []string{first.Addr().String(), second.Addr().String()}}
	tracker := Options{Network: names}.Track("db:1", testutil.Timeout)
	defer tracker.Close()
	var peer net.Addr
	connect := func() (Link, error) {
		return tracker.Connect(t.Context(), func(socket net.Conn, _ string) (*Identity, error) {
			peer = socket.RemoteAddr()
			return &Identity{told: true, database: 1}, socket.Close()
		})
	}
	want := func(l net.Listener) Link {
		t.Helper()
		link, err := connect()
		if err != nil || peer.String() != l.Addr().String() {
			t.Fatalf("reached %v with the error %v, want %v", peer, err, l.Addr())
		}
		return link
	}
	link := want(first)
	want(second)
	tracker.Confirm(link, first.Addr())
	want(first)
	want(first)

	first.Close()
	connect() // It fails.
	names.dials = 1
	want(second)
}
