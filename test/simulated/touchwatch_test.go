//go:build integration

package simulated

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// touchMutants break the reading of a touched item that has moved. TestSearchesCatchMutants builds them.
var touchMutants = []testutil.Mutant{
	{
		Name: "touches: the former owner is read", Test: "TestWatchAcrossShortTouches",
		File: "../storage/store/retime.go", Old: "if !t.access.Load().serves(key) {",
		New: "if !active && !t.access.Load().serves(key) {",
	},
	{
		Name: "touches: the item of an unavailable shard counts as absent", Test: "TestWatchAcrossShortTouches",
		File: "gateway/moved.go", Old: "return nil, cmp.Or(",
		New: "if active { return nil, nil }; return nil, cmp.Or(",
	},
}

// A sessionMirror is the copy of a watcher that is disconnected between its calls of catchUp.
type sessionMirror struct {
	position uint64
	items    map[string]client.Item
}

func (s script) goClient(m *clustertest.Member) *client.Client {
	db, err := client.Open(client.Config{Addr: m.Config.Memcache[0], Conns: 1, Timeout: patience})
	must(s.t, err)
	return db
}

// catchUp resumes the watch until it has reached a position.
func (m *sessionMirror) catchUp(ctx context.Context, db *client.Client, end uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for event, err := range db.Watch(ctx, "s", client.After(m.position)) {
		if err != nil {
			return err
		}
		for _, change := range event.Changes {
			delete(m.items, change.Item.Key)
			if change.Kind == client.Stored {
				m.items[change.Item.Key] = change.Item
			}
		}
		if m.position = event.Position; m.position >= end {
			break
		}
	}
	return nil
}

// Sessions expire at multiples of expiryStep, because a listing gives only an approximate time.
const expiryStep = 10 * time.Second

// describeSessions returns a comparable form of the items that have not expired at a time.
func describeSessions(items map[string]client.Item, now time.Time) map[string]string {
	described := map[string]string{}
	for key, item := range items {
		if expiry := item.Expiry.Round(expiryStep).Unix(); expiry > now.Unix() {
			described[key] = fmt.Sprintf("%.20s (%d bytes) #%d until %d", item.Value, len(item.Value), item.CAS, expiry)
		}
	}
	return described
}

// wantMirror has m catch up through a member, and compares it with the database.
func (s script) wantMirror(m *sessionMirror, through *clustertest.Member, meanwhile func()) {
	s.t.Helper()
	db := s.goClient(through)
	defer db.Close()
	end, err := db.Position(s.t.Context())
	must(s.t, err)
	database := map[string]client.Item{}
	for item, err := range db.All(s.t.Context(), "s") {
		must(s.t, err)
		database[item.Key] = item
	}
	done := make(chan error, 1)
	time.AfterFunc(time.Second, func() { done <- m.catchUp(s.t.Context(), db, end) })
	meanwhile()
	must(s.t, <-done)
	got, want := describeSessions(m.items, time.Now()), describeSessions(database, time.Now())
	if len(want) == 0 || !maps.Equal(got, want) {
		s.t.Fatalf("the copy is\n%v\nand the database\n%v", got, want)
	}
}

// changeSessions stores, deletes, extends and shortens sessions. Some of them expire soon.
func (s script) changeSessions(m *clustertest.Member, random *rand.Rand) {
	var requests strings.Builder
	for range 200 {
		key, steps := fmt.Sprint("s", random.IntN(60)), pick(random, 3, 100, 200, 300+random.IntN(100))
		expiry := time.Now().Add(time.Duration(steps) * expiryStep).Round(expiryStep).Unix()
		switch n := random.IntN(20); {
		case n < 5:
			value := fmt.Sprint(random.Int(), strings.Repeat("v", pick(random, 1, 1, 5000, 20_000)))
			fmt.Fprintf(&requests, "set %s 0 %d %d\n%s\n", key, expiry, len(value), value)
		case n < 6:
			fmt.Fprintf(&requests, "delete %s\n", key)
		default:
			fmt.Fprintf(&requests, "touch %s %d\n", key, expiry)
		}
	}
	s.ask(m, requests.String(), "ERROR", 0)
}

func TestWatchAcrossShortTouches(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	runScript(t, "with failovers and moves", func(s script) {
		s.Adjust = func(c *weensydb.Config) { c.Memory, c.ShortTouches, c.RetainLog = largeMemory, true, 64<<20 }
		s.StartSharded(1, 3)
		prompt, late := &sessionMirror{items: map[string]client.Item{}}, &sessionMirror{items: map[string]client.Item{}}
		db := s.goClient(s.Members[0])
		start, err := db.Position(s.t.Context())
		must(s.t, err)
		db.Close()
		prompt.position, late.position = start, start
		failOver := func(shard int) {
			s.restart(s.LeaderOf(shard), largeMemory)
			s.awaitReady(s.Members...)
		}
		var owners []*clustertest.Member
		addShard := func() {
			owners = s.AddShard(1, 3)
			s.AwaitBalance()
		}
		round := func(disturb func()) {
			s.changeSessions(s.FollowerOf(0), random)
			disturb()
			s.wantMirror(prompt, pick(random, s.Members...), func() {})
		}
		round(func() { failOver(0) })
		round(func() { time.Sleep(time.Minute) })
		round(addShard)

		// The touches of moved items are in the log of shard 0, whose leader cannot reach their values.
		s.wantMirror(late, s.FollowerOf(0), func() {
			leader := s.LeaderOf(0)
			for _, m := range owners {
				s.Net.Cut(leader.Host, m.Host)
			}
			time.Sleep(time.Minute)
			s.Net.Heal()
		})
		round(func() { failOver(1) })
		s.wantMirror(late, s.FollowerOf(1), func() {})
	})
}
