package auth

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil/certs"
)

// newGuard returns a Guard whose users have the password "password".
func newGuard(t *testing.T, names ...string) *Guard {
	t.Helper()
	file := writeText(t, strings.Join(names, " "+referenceHash+" read *\n")+" "+referenceHash+" read *\n")
	g, err := Load(Files{AuthFile: file})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// pause keeps the hasher from starting. The result works off the queue.
func pause(g *Guard) (run func()) {
	g.hasher.running = true
	return g.hasher.run
}

func TestPasswordsAreHashedOnce(t *testing.T) {
	g := newGuard(t, "alice", "bob")
	run := pause(g)
	var attempts []*Attempt
	for i := range 2 * maxWaiting {
		_, a := g.Login(fmt.Sprint("192.0.2.", i%2), []byte("alice"), []byte("password"), func() {})
		attempts = append(attempts, a)
	}
	run()
	if slices.ContainsFunc(attempts, func(a *Attempt) bool { return !a.Done() || a.User().Name != "alice" }) {
		t.Error("a login failed")
	}
	g.Reload()
	if u, _ := g.Login("", []byte("alice"), []byte("password"), nil); u == nil || g.Hashes() != 1 {
		t.Errorf("user %v after %d hashes", u, g.Hashes())
	}
	// A wrong password and an unknown name each cost a hash, and neither displaces the cached password.
	for _, name := range []string{"alice", "nobody"} {
		if g.Authenticate(context.Background(), "", name, "wrong") != nil {
			t.Errorf("%s logged in", name)
		}
	}
	if g.Authenticate(context.Background(), "", "alice", "password") == nil || g.Hashes() != 3 {
		t.Errorf("%d hashes", g.Hashes())
	}
}

func TestLoginsTakeTurns(t *testing.T) {
	g := newGuard(t, "alice", "bob", "carol")
	run := pause(g)
	var order []string
	login := func(ip, name, password string) *Attempt {
		_, a := g.Login(ip, []byte(name), []byte(password), func() { order = append(order, name) })
		return a
	}
	var storm []*Attempt
	for i := range maxWaiting {
		storm = append(storm, login(fmt.Sprintf("2001:db8::%x", i), "alice", fmt.Sprint(i)))
	}
	if a := login("2001:db8::1", "alice", "one more"); !a.Done() || !a.Busy() || a.User() != nil {
		t.Error("the queue of an address has no limit")
	}
	for _, a := range storm[10:] {
		a.Cancel()
	}
	for i := range 3 {
		login("2001:db8::1", fmt.Sprint("unknown", i), "password")
	}
	login("2001:db8::1", "bob", "password")
	login("192.0.2.1", "carol", "password")
	right := login("2001:db8::1", "alice", "password")
	right.wake = func() { order = append(order, "right") }
	run()
	if g.Hashes() != 16 || !slices.Equal(order[:6], []string{"right", "carol", "unknown2", "bob", "alice", "unknown1"}) {
		t.Errorf("%d hashes, in the order %v", g.Hashes(), order)
	}
	if h := &g.hasher; len(h.jobs)+len(h.lanes)+len(h.sources)+len(h.turns) > 0 {
		t.Error("the queue is not empty")
	}
}

func TestUserRemovedWhileHashing(t *testing.T) {
	g := newGuard(t, "alice")
	run := pause(g)
	_, a := g.Login("", []byte("alice"), []byte("password"), func() {})
	os.WriteFile(g.files.AuthFile, []byte("# nobody\n"), 0o600)
	if err := g.Reload(); err != nil {
		t.Fatal(err)
	}
	if run(); !a.Done() || a.User() != nil {
		t.Error("a removed user logged in")
	}
}

func TestWarnings(t *testing.T) {
	ca := certs.NewCA(t)
	for want, left := range map[string]time.Duration{"expired at": -time.Hour, "expires at": time.Hour, "": 2 * expiryWarning} {
		pair := ca.IssueUntil("server", time.Now().Add(left))
		g, err := Load(Files{TLSCert: pair.CertFile, TLSKey: pair.KeyFile})
		if err == nil {
			err = g.Reload() // an expired certificate that is in use does not block changes to users
		}
		if got := strings.Join(g.Warnings(), "\n"); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q, %v; want %q", got, err, want)
		}
	}
}
