package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

func TestFleetKeepsItsAddressFamily(t *testing.T) {
	dns := new(fakeDNS)
	f := &Fleet{life: t.Context(), config: new(Config), resolver: resolver{lookupIP: dns.lookupIP}}
	f.members.Store(new(membership))
	check := func(want string, answer ...string) {
		t.Helper()
		dns.answer.Store(&answer)
		entries, err := f.newEntries([]string{"dns+cache.test:1"}, nil)
		must(t, err)
		f.resolve(t.Context(), entries)
		next, _, err := f.planLocked(entries) // it does not connect
		must(t, err)
		f.members.Store(next)
		wantServers(t, f, want)
	}
	check("[::1]:1", "::1")
	for range 2 {
		check("127.0.0.1:1", "127.0.0.1", "::1")
		for range ipv4Grace {
			check("127.0.0.1:1", "::1")
		}
	}
	check("[::1]:1", "::1")
}

// answerQuery answers one DNS query, in the framing of TCP, with code and no records.
func answerQuery(c net.Conn, code dnsmessage.RCode) {
	defer c.Close()
	query := make([]byte, 512)
	size, err := c.Read(query)
	if err == nil {
		query[4] |= 0x80             // a response
		query[5] = 0x80 | byte(code) // recursion is available
		c.Write(query[:size])
	}
}

// The name is absolute, so that the machine's search list does not matter.
func TestFleetConfirmsMissingAddresses(t *testing.T) {
	var asked atomic.Bool
	dial := func(context.Context, string, string) (net.Conn, error) {
		code := dnsmessage.RCodeNameError
		if asked.Swap(true) {
			code = dnsmessage.RCodeServerFailure
		}
		near, far := net.Pipe()
		go answerQuery(far, code)
		return near, nil
	}
	_, err := confirming(&net.Resolver{PreferGo: true, Dial: dial})(t.Context(), "ip4", "cache.test.")
	if failed, ok := errors.AsType[*net.DNSError](err); !ok || !failed.IsTemporary {
		t.Errorf("got %v, want the server's failure", err)
	}
}
