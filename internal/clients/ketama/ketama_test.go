package ketama

import (
	"strconv"
	"strings"
	"testing"
)

// test/clients compares the placement with libmemcached's.

func TestNewServerOnlyTakesKeys(t *testing.T) {
	addrs := []string{"a:1", "b:1", "c:1", "d:1"}
	before, _ := New(addrs[:3], nil)
	after, _ := New(addrs, nil)
	moved := 0
	for i := range 10_000 {
		key := strconv.Itoa(i)
		if from, to := before.Server(key), after.Server(key); to == 3 {
			moved++
		} else if from != to {
			t.Fatalf("key %s moved from server %d to %d", key, from, to)
		}
	}
	if moved < 2000 || moved > 3000 {
		t.Errorf("%d keys moved, want about a quarter", moved)
	}
}

// The key "NAME-N" hashes exactly to a point of the server NAME.
func TestKeyOnPoint(t *testing.T) {
	r, _ := New([]string{"a:1", "b:1", ":11211"}, nil)
	for n := range 39 {
		if key := "localhost-" + strconv.Itoa(n); r.Server(key) != 2 {
			t.Errorf("%s belongs to server %d", key, r.Server(key))
		}
	}
}

func TestInvalid(t *testing.T) {
	for _, c := range []struct {
		addrs, want string
		weights     []int
	}{
		{"a:1 b:1", "1 weights for 2 addresses", []int{1}},
		{"a:1 b:1", `weight 0 of "b:1"`, []int{1, 0}},
		{"a:1 a:01", "listed twice", nil},
		{"a:memcache", "port number", nil},
		{"a:0", "port number", nil},
	} {
		if _, err := New(strings.Fields(c.addrs), c.weights); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %v: got %v, want %q", c.addrs, c.weights, err, c.want)
		}
	}
}
