package transport

import (
	"io"
	"net"
	"testing"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
)

func TestHandshakeRefusals(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	m := membershipOf(a, b)
	m.LastID = 3
	patiently(a, b)
	a.start(t, m)
	b.start(t, m)
	reach(t, b, a, 1)
	for _, c := range []struct {
		change func(*hello)
		cause  Cause
		text   string
	}{
		{func(h *hello) { h.Protocol++ }, WrongVersion, "version 1 of the cluster protocol, not version 2"},
		{func(h *hello) { h.Kind = "other" }, WrongVersion, `kind "other"`},
		{func(h *hello) { h.Cluster = 0 }, WrongCluster, "00c1, not to cluster 0000000000000000"},
		{func(h *hello) { h.To = 9 }, WrongNode, "node 1 answers at " + a.addr() + ", not node 9"},
		{func(h *hello) { h.Node = 0 }, WrongNode, "no ID"},
		{func(h *hello) { h.Node = 1 }, Copied, "node 1 is already running"},
		{func(h *hello) { h.Node = 3 }, Removed, "node 3 was removed"},
		{func(h *hello) { h.Address = "127.0.0.1:1" }, Copied, b.addr() + ", not 127.0.0.1:1"},
		{func(h *hello) { h.Nonce++ }, Copied, "node 2 is already running at " + b.addr()},
		{func(h *hello) { h.MaxVersion = group.MinVersion - 1 }, WrongVersion, b.addr() + " runs a release before 0.7.0"},
		{func(h *hello) { h.MaxVersion = group.MaxVersion - 1 }, WrongVersion, "node 2 supports only up to version 9"},
		{func(h *hello) { h.Version = group.MaxVersion + 1 }, WrongVersion, "node 1 supports only"},
		{func(h *hello) { h.MaxItemSize = 5 }, WrongLimit, "1048576 bytes on node 1, but 5 bytes on node 2"},
	} {
		for _, k := range []kind{kindRaft, kindSnapshot} {
			h := b.hello(k, 1)
			c.change(h)
			_, _, err := b.dialer().dial(t.Context(), a.addr(), h)
			if err := checkRefusal(err, c.cause, c.text); err != nil {
				t.Error(err)
			}
		}
	}
	reach(t, b, a, 2)
	if a.Address(2) != b.addr() || a.link(2).nonce.Load() != b.nonce {
		t.Error("a refused node has displaced node 2")
	}
	if n := a.logged("peer connection refused"); n == 0 || n > 3 {
		t.Errorf("%d refusals were logged", n)
	}
}

func TestWrongKey(t *testing.T) {
	t.Parallel()
	a, b := newNode(t, newKey(t), 1), newNode(t, newKey(t), 2)
	startPair(t, a, b)
	b.awaitRefusal(t, 1, WrongKey, "presents key "+a.Key.Fingerprints()[0])
	testutil.Eventually(t, "node 1 logs it", func() bool { return a.logged("the same cluster key") > 0 })
}

// A replaced disk leaves two members with one address.
func TestFormerNodeAtTheSameAddress(t *testing.T) {
	t.Parallel()
	key := newKey(t)
	a, b := newNode(t, key, 1), newNode(t, key, 3)
	m := membershipOf(a, b)
	m.Members = append(m.Members, group.Member{ID: 2, Address: b.addr()})
	a.start(t, m)
	b.start(t, m)
	a.awaitRefusal(t, 2, WrongNode, "node 3 answers")
	b.awaitRefusal(t, 2, WrongNode, "node 3 answers")
	reach(t, a, b, 1)
	reach(t, b, a, 1)
}

func TestCheckUnique(t *testing.T) {
	t.Parallel()
	a, _ := newPairOfNodes(t)
	patiently(a)
	if err := a.start(t, group.Membership{}).CheckUnique(t.Context()); err != nil {
		t.Errorf("with itself at the address: %v", err)
	}
	for name, c := range map[string]struct {
		change       func(*Options)
		fails, final bool
	}{
		"a copy":          {func(*Options) {}, true, true},
		"another member":  {func(o *Options) { o.Identity.Node = 2 }, false, false},
		"another cluster": {func(o *Options) { o.Identity.Cluster++ }, true, false},
		"another key":     {func(o *Options) { o.Key = newKey(t) }, true, false},
		"nothing":         {func(o *Options) { o.Identity.Address = testutil.ReserveAddr(t) }, false, false},
	} {
		other := newNode(t, a.Key, 1)
		other.opts.Identity = a.Identity
		patiently(other)
		c.change(&other.opts)
		err := other.start(t, group.Membership{}).CheckUnique(t.Context())
		if _, final := err.(*Refusal); (err != nil) != c.fails || final != c.final {
			t.Errorf("with %s at the address: %#v", name, err)
		}
	}
}

func TestConnectTriesEveryAddressOfAName(t *testing.T) {
	t.Parallel()
	a, _ := newPairOfNodes(t)
	a.start(t, group.Membership{})
	joining := testutil.Listen(t) // it listens, and does not accept
	down, foreign := testutil.ReserveAddr(t), testutil.Serve(t, func(c net.Conn) {
		io.WriteString(c, "ERROR\r\n")
		io.Copy(io.Discard, c)
	})
	c, err := a.dialer().connectAny(t.Context(), "db", []string{joining.Addr().String(), down, foreign, a.addr()})
	if err != nil {
		t.Fatal(err)
	}
	c.close()
	_, err = a.dialer().connectAny(t.Context(), "db", []string{foreign, down})
	if err := checkRefusal(err, WrongNode, "not the cluster port"); err != nil {
		t.Error(err)
	}
}

func TestNewProcessCannotDisplaceAConnectedOne(t *testing.T) {
	t.Parallel()
	a, b := newPairOfNodes(t)
	patiently(a, b)
	startPair(t, a, b)
	reach(t, b, a, 1)
	b.port.Close() // node 1 cannot ask who is at the address
	h := b.hello(kindRaft, 1)
	h.Nonce++
	_, _, err := b.dialer().dial(t.Context(), a.addr(), h)
	must(t, checkRefusal(err, WrongNode, "still connected as node 2"))
	reach(t, b, a, 2)
}

func TestAbandonedDialIsNotLogged(t *testing.T) {
	t.Parallel()
	a, _ := newPairOfNodes(t)
	a.start(t, group.Membership{})
	for _, sent := range []string{"", "\x16\x03\x01\x02", "version\r\n"} {
		c := testutil.Dial(t, a.addr())
		io.WriteString(c, sent)
		c.(*net.TCPConn).CloseWrite()
		io.Copy(io.Discard, c)
		c.Close()
	}
	if a.logged("WARN") != 1 || a.logged("must use a client port") != 1 {
		t.Errorf("%d warnings, want only the one about a client", a.logged("WARN"))
	}
}
