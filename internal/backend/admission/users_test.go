package admission

import (
	"strconv"
	"testing"

	"weensydb/internal/testutil"
)

func TestLoginsAreCountedOnce(t *testing.T) {
	g := NewGate(Limits{MaxConnsPerUser: 1, UserExists: func(string) bool { return true }}, NewBudget(0))
	var first, second, third Login
	expect := func(what string, l *Login, name string, want bool) {
		t.Helper()
		if admitted := g.LogIn(l, name, false) != nil; admitted != want {
			t.Fatalf("%s: admitted is %v", what, admitted)
		}
	}
	expect("the first connection", &first, "a", true)
	expect("the same again", &first, "a", true)
	expect("another user", &second, "b", true)
	expect("a change to a user at the limit", &second, "a", false)
	expect("the place of that connection", &third, "b", false)
	expect("a change of user", &first, "c", true)
	g.LogOut(&first)
	expect("a call that outlasts its connection", &first, "a", true)
	expect("the place of the former user", &third, "a", true)
	expect("the place of a closed connection", &second, "c", true)
	if shed := g.Totals().Shed; shed["user_limit"] != 2 || shed["connection_limit"] != 0 {
		t.Errorf("the refusals count as %v", shed)
	}
}

func TestRemovedUsersAreDropped(t *testing.T) {
	current := ""
	g := NewGate(Limits{UserExists: func(name string) bool { return name == current }}, NewBudget(0))
	for i := range 1000 {
		var l Login
		current = strconv.Itoa(i)
		g.LogIn(&l, current, false)
		g.LogOut(&l)
	}
	if users := g.Totals().Users; len(g.users.sorted) > 3 || len(users) != 1 || users[0].Name != current {
		t.Errorf("%d users are kept, and %d reported", len(g.users.sorted), len(users))
	}
}

func TestUserMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "SecondLoginIsExempt", Test: "TestLoginsAreCountedOnce", File: "users.go",
			Old: "u := g.userLocked(name)", New: "u := g.userLocked(name); exempt = active && l.User() != nil"},
		{Name: "ClosedConnectionCounts", Test: "TestLoginsAreCountedOnce", File: "users.go",
			Old: "l.closed = true", New: "l.closed = !active"},
		{Name: "UsersAreKept", Test: "TestRemovedUsersAreDropped", File: "users.go",
			Old: "len(t.sorted) > t.pruneAt", New: "len(t.sorted) > t.pruneAt && !active"},
	})
}
