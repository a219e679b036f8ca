package auth

import (
	"bytes"
	"context"
	"net/netip"
	"sync/atomic"
)

// maxWaiting is how many different passwords for one user from one address may wait.
const maxWaiting = 256

// Login checks a password without blocking. If the password was verified before, it returns
// the user. Otherwise it returns an Attempt; unless that is already done, wake is called from
// another goroutine when it is. remoteIP is "" for a Unix socket.
func (g *Guard) Login(remoteIP string, name, password []byte, wake func()) (*User, *Attempt) {
	if !g.HasUsers() || len(name) > MaxName || len(password) > MaxPassword {
		a := new(Attempt)
		a.done.Store(true)
		return nil, a
	}
	d := g.state.Load().directory
	u, sum := d.users[string(name)], digestOf(password)
	if u.knows(sum) && u.Grant() != nil {
		return u, nil
	}
	j := &job{credentials: credentials{string(name), sum, u}, password: bytes.Clone(password), hash: d.decoy}
	if u != nil && u.hash != nil {
		j.hash = u.hash
	}
	return nil, g.hasher.enqueue(sourceOf(remoteIP), j, wake)
}

// SplitLogin divides the value of a set as memcached's ASCII authentication does. It reports whether the parts could
// be the name and the password of any user.
func SplitLogin(value []byte) (name, password []byte, plausible bool) {
	if len(value) > MaxName+1+MaxPassword {
		return nil, nil, false
	}
	name, password, _ = bytes.Cut(value, []byte(" "))
	return name, password, len(password) > 0 && len(password) <= MaxPassword && isWord(string(name), MaxName)
}

// Authenticate is Login for a caller that can block. It returns nil if the login fails or ctx ends.
func (g *Guard) Authenticate(ctx context.Context, remoteIP, name, password string) *User {
	done := make(chan struct{})
	u, a := g.Login(remoteIP, []byte(name), []byte(password), func() { close(done) })
	if a == nil {
		return u
	}
	if !a.Done() {
		select {
		case <-done:
		case <-ctx.Done():
			a.Cancel()
			return nil
		}
	}
	return a.User()
}

// sourceOf groups the addresses of an IPv6 /64, which one host can use at will.
func sourceOf(ip string) netip.Prefix {
	addr, _ := netip.ParseAddr(ip)
	addr = addr.Unmap()
	source, _ := addr.Prefix(min(addr.BitLen(), 64))
	return source
}

// An Attempt is a login whose password has to be hashed.
type Attempt struct {
	hasher *hasher
	job    *job
	wake   func()
	user   *User
	busy   bool
	done   atomic.Bool
}

// Done reports whether the result is known.
func (a *Attempt) Done() bool { return a.done.Load() }

// User returns the user of a successful attempt that is done, or nil.
func (a *Attempt) User() *User { return a.user }

// Busy reports whether the password was not checked, because too many logins from its address wait.
func (a *Attempt) Busy() bool { return a.busy }

// Cancel withdraws an attempt whose client has gone.
func (a *Attempt) Cancel() {
	if a.job == nil {
		return
	}
	a.hasher.mu.Lock()
	defer a.hasher.mu.Unlock()
	delete(a.job.attempts, a)
}
