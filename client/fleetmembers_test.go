package client

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// keyOn returns a key that belongs to addr.
func keyOn(f *Fleet, addr string) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(i); f.Server(key) == addr {
			return key
		}
	}
}

func wantServers(t *testing.T, f *Fleet, want ...string) {
	t.Helper()
	if got := f.Servers(); !slices.Equal(got, want) {
		t.Fatalf("the servers are %q, want %q", got, want)
	}
}

func TestFleetSetServers(t *testing.T) {
	t.Parallel()
	asked, proceed := make(chan struct{}), make(chan struct{})
	slow := serveTalk(t, greeted(echo(sync.OnceFunc(func() { close(asked); <-proceed }))))
	kept, added := serveTalk(t, greeted(echo(func() {}))), serveTalk(t, greeted(echo(func() {})))
	f, err := OpenFleet(Config{Addr: slow + "," + kept, Timeout: time.Hour})
	must(t, err)
	defer f.Close()
	key := keyOn(f, slow)
	removed, before := f.clientOf(key), f.clientOf(keyOn(f, kept))

	for _, bad := range []string{"", "nowhere", kept + "," + kept, "dns+name:0", "dns+:1", added + "," + serveTwemproxy(t)} {
		if f.SetServers(t.Context(), strings.Split(bad, ",")) == nil {
			t.Errorf("%q was accepted", bad)
		}
		wantServers(t, f, slow, kept)
	}

	result := make(chan error, 1)
	go func() { _, err := f.Get(t.Context(), key); result <- err }()
	<-asked
	err = f.SetServers(t.Context(), []string{kept, added}, 1, 2)
	close(proceed)
	must(t, errors.Join(err, <-result))
	wantServers(t, f, kept, added)
	if f.clientOf(keyOn(f, kept)) != before {
		t.Error("a server that remains has new connections")
	}
	for range 20 { // calls that chose their server before the change
		_, err = removed.Get(t.Context(), key)
		must(t, err)
	}

	must(t, f.Close())
	if _, err := removed.Get(t.Context(), key); !errors.Is(err, ErrClosed) || !errors.Is(f.SetServers(t.Context(), []string{kept}), ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestFleetClosesRemovedServers(t *testing.T) {
	t.Parallel()
	f, err := OpenFleet(Config{Addr: testutil.ReserveAddr(t), Timeout: time.Millisecond})
	must(t, err)
	defer f.Close()
	removed := f.clientOf("k")
	must(t, f.SetServers(t.Context(), []string{testutil.ReserveAddr(t)}))
	testutil.Eventually(t, "the removed server's client to close", func() bool { return removed.life.Err() != nil })
}

// A fakeDNS has one answer for all names.
type fakeDNS struct {
	answer atomic.Pointer[[]string] // nil: an error
	asked  atomic.Int32
}

// lookupIP fails the query for IPv4 addresses if the answer contains SERVFAIL.
func (d *fakeDNS) lookupIP(_ context.Context, network, _ string) (ips []net.IP, err error) {
	if network == "ip4" {
		d.asked.Add(1)
	}
	answer := d.answer.Load()
	if answer == nil {
		return nil, errors.New("no such host")
	}
	if network == "ip4" && slices.Contains(*answer, "SERVFAIL") {
		return nil, &net.DNSError{IsTemporary: true}
	}
	for _, text := range *answer {
		if ip := net.ParseIP(text); ip != nil && (ip.To4() != nil) == (network == "ip4") {
			ips = append(ips, ip)
		}
	}
	if len(ips) == 0 {
		return nil, &net.DNSError{IsNotFound: true}
	}
	return ips, nil
}

// set returns when a fleet has applied the answer.
func (d *fakeDNS) set(t *testing.T, ips *[]string) {
	d.answer.Store(ips)
	before := d.asked.Load()
	testutil.Eventually(t, "two lookups", func() bool { return d.asked.Load() >= before+2 })
}

func TestFleetFollowsDNS(t *testing.T) {
	t.Parallel()
	addr := serveTalk(t, greeted(echo(func() {})))
	_, port, _ := net.SplitHostPort(addr)
	name, dns := "dns+cache.test:"+port, new(fakeDNS)
	f, err := openFleet(Config{Addr: name, Timeout: longWait}, nil, resolver{dns.lookupIP, time.Millisecond})
	must(t, err)
	defer f.Close()
	wantServers(t, f, name)
	if _, err := f.Get(t.Context(), "k"); !errors.Is(err, ErrServerDown) || !strings.Contains(err.Error(), "no such host") {
		t.Errorf("before the first answer: %v", err)
	}

	for _, ips := range []*[]string{{"127.0.0.1"}, nil, {}, {"SERVFAIL", "::1"}, {"::1", "127.0.0.1", "127.0.0.1"}} {
		dns.set(t, ips)
		wantServers(t, f, addr)
		_, err := f.Get(t.Context(), "k")
		must(t, err)
	}
	dns.set(t, nil)
	must(t, f.SetServers(t.Context(), []string{name}, 2))
	wantServers(t, f, addr)
}

func TestFleetDNSAnswers(t *testing.T) {
	dns := new(fakeDNS)
	f := &Fleet{life: t.Context(), config: &Config{TLS: new(tls.Config)}, resolver: resolver{lookupIP: dns.lookupIP}}
	f.members.Store(new(membership))
	for answer, want := range map[string]string{"127.0.0.2 127.0.0.1": "127.0.0.1:1 127.0.0.2:1", "::1 127.0.0.3": "127.0.0.3:1", "::1": "[::1]:1"} {
		entries := []fleetEntry{{addr: "dns+cache.test:1", weight: 1, grace: new(atomic.Int64)}}
		dns.answer.Store(new(strings.Fields(answer)))
		f.resolve(t.Context(), entries)
		next, _, err := f.planLocked(entries) // it does not connect
		must(t, err)
		f.members.Store(next)
		wantServers(t, f, strings.Fields(want)...)
	}
	if name := serverName(f.clientOf("k").config); name != "cache.test" || f.config.TLS.ServerName != "" {
		t.Errorf("TLS verifies %q", name)
	}
}

func TestFleetChangeIsInterrupted(t *testing.T) {
	t.Parallel()
	for _, names := range []bool{false, true} {
		for _, want := range []error{context.Canceled, ErrClosed} {
			var waiting atomic.Int32
			addrs := []string{serveTalk(t, func(in *bufio.Reader, _ io.Writer) error {
				waiting.Add(1)
				_, err := io.Copy(io.Discard, in)
				return err
			})}
			if names {
				addrs = []string{"dns+a.test:1", "dns+b.test:1"}
			}
			silent := func(ctx context.Context, _, _ string) ([]net.IP, error) {
				waiting.Add(1)
				defer waiting.Add(-1)
				<-ctx.Done()
				return nil, ctx.Err()
			}
			first := testutil.ReserveAddr(t)
			f, err := openFleet(Config{Addr: first, Timeout: time.Hour}, nil, resolver{silent, time.Hour})
			must(t, err)
			defer f.Close()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			result := make(chan error)
			go func() { result <- f.SetServers(ctx, addrs) }()
			testutil.Eventually(t, "all addresses at once", func() bool { return int(waiting.Load()) == len(addrs) })
			if want == ErrClosed {
				must(t, f.Close())
			} else {
				cancel()
			}
			if err := <-result; !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", addrs, err, want)
			}
			wantServers(t, f, first)
		}
	}
}

type hookFunc func(op string)

func (h hookFunc) Start(_ context.Context, op string, _ []string) func(error) {
	h(op)
	return nil
}

func TestResolveHookMayUseTheFleet(t *testing.T) {
	t.Parallel()
	var opened atomic.Pointer[Fleet]
	addrs, result := []string{testutil.ReserveAddr(t)}, make(chan error)
	hook := hookFunc(func(string) {
		if f := opened.Load(); f != nil {
			result <- errors.Join(f.SetServers(t.Context(), addrs), f.Close())
		}
	})
	f, err := openFleet(Config{Addr: "dns+cache.test:1", Hook: hook}, nil, resolver{new(fakeDNS).lookupIP, time.Millisecond})
	must(t, err)
	opened.Store(f)
	must(t, <-result)
}

func TestOpenNamesOpenFleet(t *testing.T) {
	if _, err := Open(Config{Addr: "dns+localhost:1"}); err == nil || !strings.Contains(err.Error(), "OpenFleet") {
		t.Errorf("got %v", err)
	}
}

// twemproxy behaves as nutcracker 0.5.0: at a command that it does not know, it closes the connection
// without the replies that are due.
func twemproxy(in *bufio.Reader, out io.Writer) error {
	for due := ""; ; {
		switch line, _ := in.ReadString('\n'); {
		case line == "version\r\n":
			due += "VERSION 1.6.18\r\n"
		case strings.HasPrefix(line, "get "):
			due += "END\r\n"
		default:
			return nil
		}
		if in.Buffered() == 0 {
			io.WriteString(out, due)
			due = ""
		}
	}
}

func serveTwemproxy(t *testing.T) string { return serveTalk(t, twemproxy) }

func TestTwemproxy(t *testing.T) {
	t.Parallel()
	named := func(err error) bool {
		return errors.Is(err, errProxy) && !errors.Is(err, ErrNotFound) && !strings.Contains(err.Error(), "TLS")
	}
	for _, c := range []Config{{}, {User: "alice", Password: "secret"}} {
		c.Addr, c.Timeout = serveTwemproxy(t), longWait
		if _, err := Open(c); !named(err) {
			t.Errorf("Open: %v", err)
		}
		if _, err := OpenFleet(c); !named(err) {
			t.Errorf("OpenFleet: %v", err)
		}
	}

	old := eachLine(func(line string) string {
		if line == "version\r\n" {
			return "VERSION 1.5.6\r\n"
		}
		return "ERROR\r\n"
	})
	for cause, speak := range map[error]talk{errProxy: twemproxy, errOld: old} {
		var up atomic.Bool
		f, err := OpenFleet(Config{Timeout: longWait, Addr: serveTalk(t, func(in *bufio.Reader, out io.Writer) error {
			if !up.Load() {
				return nil
			}
			return speak(in, out)
		})})
		must(t, err)
		defer f.Close()
		up.Store(true)
		testutil.Eventually(t, "errors instead of misses", func() bool {
			_, multi := f.GetMulti(t.Context(), "k")
			_, fetch := Fetch(t.Context(), f, "k", 0, func(context.Context) (int, error) { return 1, nil }, LoadIfDown(0))
			return errors.Is(multi, cause) && errors.Is(fetch, cause)
		})
	}
}
