package cluster_test

import (
	"context"
	"errors"
	"flag"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func TestMain(m *testing.M) {
	if flag.Parse(); !testing.Short() {
		flag.Set("test.parallel", testutil.Pick("10", "6")) // without the race detector, the tests mostly wait for timeouts
	}
	goleak.VerifyTestMain(m)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("error %v, want one with %q", err, text)
	}
}

// dial retries, because a deposed leader closes the connections that it was greeting.
func dial(t *testing.T, addr string) (c *client.Client) {
	t.Helper()
	testutil.Retry(t, func() (err error) {
		c, err = client.Open(client.Config{Addr: addr, Conns: 1})
		return err
	})
	t.Cleanup(func() { c.Close() })
	return c
}

func dialMember(t *testing.T, m *clustertest.Member) *client.Client {
	t.Helper()
	return dial(t, m.Config.Memcache[0])
}

// set retries, because an election can interrupt it.
func set(t *testing.T, c *client.Client, key, value string) {
	t.Helper()
	testutil.Retry(t, func() error { return c.Set(t.Context(), key, []byte(value)) })
}

type getter interface {
	Get(context.Context, string) (client.Item, error)
}

// wantValue retries a read that an election interrupts, but not a miss or a wrong value.
func wantValue(t *testing.T, c getter, key, want string) (item client.Item) {
	t.Helper()
	var err error
	testutil.Poll(func() bool {
		item, err = c.Get(t.Context(), key)
		return err == nil || errors.Is(err, client.ErrNotFound)
	})
	if err != nil || string(item.Value) != want {
		t.Fatalf("%s is %.40q (%v), want %.40q", key, item.Value, err, want)
	}
	return item
}

// lead makes m the leader.
func lead(t *testing.T, m *clustertest.Member) {
	t.Helper()
	testutil.Retry(t, func() error {
		_, err := m.Admin().Transfer(t.Context(), m.Status().ID)
		return err
	})
	testutil.Eventually(t, "the new leader is ready", func() bool { return m.NotReady() == "" })
}
