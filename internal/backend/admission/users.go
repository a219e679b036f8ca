package admission

import (
	"slices"
	"strings"
	"sync/atomic"

	"weensydb/internal/backend/counters"
	"weensydb/internal/base/lockcheck"
)

// A User counts the load of one user name on a node, so it outlasts a change of password or rights.
type User struct {
	Requests, BytesRead, BytesWritten atomic.Uint64

	name    string
	conns   atomic.Int64 // changes under userTable.mu
	calls   atomic.Int64 // in progress
	refused atomic.Uint64

	baseline counters.User // at the last ResetUsers; userTable.mu guards it
}

// A userTable holds the users that have logged in. Removed users are dropped whenever it has doubled.
type userTable struct {
	mu      lockcheck.Mutex // guards the rest, and changes to Logins
	sorted  []*User         // by name
	pruneAt int
}

// A Login says for which user a connection counts. The zero value counts for none.
type Login struct {
	user   atomic.Pointer[User]
	closed bool
}

// User returns the user of the latest successful LogIn, or nil.
func (l *Login) User() *User { return l.user.Load() }

// LogIn makes a connection count for the named user instead of its previous one. If the user is at
// MaxConnsPerUser and not exempt, it changes nothing and returns nil.
func (g *Gate) LogIn(l *Login, name string, exempt bool) *User {
	if u := l.User(); u != nil && u.name == name {
		return u
	}
	g.users.mu.Lock()
	defer g.users.mu.Unlock()
	u := g.userLocked(name)
	if l.closed || l.User() == u { // the calls of an HTTP connection are concurrent, and can outlast it
		return u
	}
	if !exempt && g.exceedsUserLimit(u.conns.Load()+1) {
		g.countRefusal(u)
		return nil
	}
	u.conns.Add(1)
	if previous := l.user.Swap(u); previous != nil {
		previous.conns.Add(-1)
	}
	return u
}

// LogOut is called when the connection has been closed.
func (g *Gate) LogOut(l *Login) {
	g.users.mu.Lock()
	defer g.users.mu.Unlock()
	if u := l.User(); u != nil && !l.closed {
		u.conns.Add(-1)
	}
	l.closed = true
}

// BeginUserCall applies MaxConnsPerUser to the calls of u, which are counted separately from its
// connections, as in BeginCall. If it returns true, the caller must call u.EndCall.
func (g *Gate) BeginUserCall(u *User, exempt bool) bool {
	calls := u.calls.Add(1)
	if !exempt && g.exceedsUserLimit(calls) {
		u.EndCall()
		g.countRefusal(u)
		return false
	}
	u.Requests.Add(1)
	return true
}

// EndCall ends a call that BeginUserCall has admitted.
func (u *User) EndCall() { u.calls.Add(-1) }

func (g *Gate) exceedsUserLimit(n int64) bool {
	return g.limits.MaxConnsPerUser > 0 && n > int64(g.limits.MaxConnsPerUser)
}

func (g *Gate) countRefusal(u *User) {
	u.refused.Add(1)
	g.UserRejected.Add(1)
}

// userLocked finds or adds a user.
func (g *Gate) userLocked(name string) *User {
	t := &g.users
	if len(t.sorted) > t.pruneAt {
		t.sorted = slices.DeleteFunc(t.sorted, g.isRemoved)
		t.pruneAt = 2 * len(t.sorted)
	}
	i, found := t.searchLocked(name)
	if !found {
		t.sorted = slices.Insert(t.sorted, i, &User{name: strings.Clone(name)}) // name points into the auth file
	}
	return t.sorted[i]
}

func (t *userTable) searchLocked(name string) (i int, found bool) {
	return slices.BinarySearchFunc(t.sorted, name, func(u *User, name string) int {
		return strings.Compare(u.name, name)
	})
}

func (g *Gate) isRemoved(u *User) bool { return u.conns.Load() == 0 && !g.limits.UserExists(u.name) }

// since returns the counters of u, less those of base.
func (u *User) since(base counters.User) counters.User {
	return counters.User{
		Name:               u.name,
		Connections:        u.conns.Load(),
		Requests:           u.Requests.Load() - base.Requests,
		BytesRead:          u.BytesRead.Load() - base.BytesRead,
		BytesWritten:       u.BytesWritten.Load() - base.BytesWritten,
		RefusedConnections: u.refused.Load() - base.RefusedConnections,
	}
}

func (g *Gate) userTotals() (totals []counters.User) {
	g.users.mu.Lock()
	users := slices.Clone(g.users.sorted)
	g.users.mu.Unlock()
	for _, u := range slices.DeleteFunc(users, g.isRemoved) {
		totals = append(totals, u.since(counters.User{}))
	}
	return totals
}

// NextUser returns the first user whose name sorts after the given one, with its counts since ResetUsers.
func (g *Gate) NextUser(after string) (next counters.User, found bool) {
	g.users.mu.Lock()
	defer g.users.mu.Unlock()
	first, _ := g.users.searchLocked(after)
	for _, u := range g.users.sorted[first:] {
		if u.name != after && !g.isRemoved(u) {
			return u.since(u.baseline), true
		}
	}
	return next, false
}

// ResetUsers makes NextUser count from now on. It does not affect Totals.
func (g *Gate) ResetUsers() {
	g.users.mu.Lock()
	defer g.users.mu.Unlock()
	for _, u := range g.users.sorted {
		u.baseline = u.since(counters.User{})
	}
}
