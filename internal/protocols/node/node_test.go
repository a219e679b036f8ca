package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/machine"
)

// TestLives: L3, and what a machine has persisted comes back, from a log that does not grow.
func TestLives(t *testing.T) {
	nodes := addresses(t, "unix", 2)
	a := start(t, Config{ID: "1", Nodes: nodes})
	config := Config{ID: "2", Nodes: nodes, Dir: t.TempDir()}
	var want []string
	for life := range 4 {
		b := start(t, config)
		for i := range 5 {
			text := fmt.Sprintf("life %d note %d %s", life, i, strings.Repeat("x", journalCut/10))
			must(t, a.Do(note{"2", text}))
			want = append(want, text)
		}
		must(t, a.Flush(t.Context()))
		if g := got(t, b); !slices.Equal(g, want) {
			t.Fatalf("in life %d it has %d notes, not %d", life, len(g), len(want))
		}
		must(t, b.Close())
		must(t, a.Do(note{"2", "between"})) // it waits for the next life
		want = append(want, "between")
	}
	var size int64
	must(t, filepath.Walk(config.Dir, func(_ string, info os.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			size += info.Size()
		}
		return err
	}))
	if size > 4*journalSegment {
		t.Errorf("the log has %d bytes", size)
	}
}

// TestPersistFirst: if the disk does not take the records, nobody hears of them.
func TestPersistFirst(t *testing.T) {
	nodes := addresses(t, "unix", 2)
	notified := false
	a := start(t, Config{ID: "1", Nodes: nodes, Dir: t.TempDir(), Notify: func(any) { notified = true }})
	b := start(t, Config{ID: "2", Nodes: nodes})
	err := a.Do(machine.Effects{
		Persist: [][]byte{make([]byte, journalSegment)},
		Send:    []machine.Msg{{To: "2", Kind: "NOTE", Body: []byte("never")}},
		Notify:  []any{"never"},
	})
	if err == nil || !strings.Contains(err.Error(), "too big") {
		t.Errorf("a record that no segment can hold: %v", err)
	}
	<-a.Life().Done()
	if len(a.Owing()) > 0 || notified || len(got(t, b)) > 0 {
		t.Error("somebody has heard of it")
	}
	if e := a.Close(); !errors.Is(e, err) {
		t.Errorf("Close returns %v", e)
	}
	if err := b.Close(); err != nil {
		t.Error(err)
	}
	if err := b.Do(nil); !errors.Is(err, ErrClosed) {
		t.Errorf("a closed node: %v", err)
	}
}

func TestTimers(t *testing.T) {
	rang := make(chan any, 10)
	n := start(t, Config{ID: "1", Nodes: addresses(t, "unix", 1), Notify: func(what any) { rang <- what }})
	began := time.Now()
	must(t, n.Do(machine.Effects{Timers: []machine.Timer{
		{Name: "late", After: 30 * time.Millisecond}, {Name: "never", After: 10 * time.Millisecond}, {Name: "soon", After: time.Hour},
		{Name: "never", After: -1}, {Name: "soon", After: 0},
	}}))
	// After a pause both are due, and may ring in either order.
	for want := map[any]time.Duration{"soon": 0, "late": 30 * time.Millisecond}; len(want) > 0; {
		what := <-rang
		if after, ok := want[what]; !ok || time.Since(began) < after {
			t.Fatalf("%v rings after %v, want %v", what, time.Since(began), want)
		}
		delete(want, what)
	}
}

// TestReplaced: the older of two processes that are the same node ends.
func TestReplaced(t *testing.T) {
	nodes := addresses(t, "tcp", 2)
	a := start(t, Config{ID: "1", Nodes: nodes})
	older := start(t, Config{ID: "2", Nodes: nodes})
	newer := start(t, Config{ID: "2", Nodes: map[machine.NodeID]string{"1": nodes["1"], "2": "127.0.0.1:0"}})
	must(t, newer.Do(note{"1", "it is me"}))
	must(t, newer.Flush(t.Context()))
	if err := older.Do(note{"1", "it was me"}); !errors.Is(err, ErrReplaced) { // node 1 may have told it already
		must(t, err)
	}
	<-older.Life().Done()
	if err := context.Cause(older.Life()); !errors.Is(err, ErrReplaced) {
		t.Errorf("the older one: %v", err)
	}
	if g := got(t, a); !slices.Equal(g, []string{"it is me"}) {
		t.Errorf("got %q", g)
	}
}

func TestValidate(t *testing.T) {
	for want, c := range map[string]Config{
		"is not in the list of nodes": {ID: "3", Nodes: map[machine.NodeID]string{"1": "127.0.0.1:1"}},
		"has no socket path":          {ID: "1", Nodes: map[machine.NodeID]string{"1": "unix:"}},
		"must be host:port":           {ID: "1", Nodes: map[machine.NodeID]string{"1": "udp:7"}},
		"reachable from other":        {ID: "1", Nodes: map[machine.NodeID]string{"1": "udp::7"}},
		"is too short":                {ID: "1", Nodes: map[machine.NodeID]string{"1": "127.0.0.1:1"}, Secret: []byte("weensy")},
		`the ID "" must be 1`:         {ID: "", Nodes: map[machine.NodeID]string{"": "127.0.0.1:1"}},
		"257 nodes exceed":            {ID: "1", Nodes: many(257)},
	} {
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	for _, c := range []Config{
		{ID: "1", Nodes: map[machine.NodeID]string{"1": ":7"}, Secret: secret},
		{ID: "1", Nodes: map[machine.NodeID]string{"1": "0.0.0.0:7"}, Insecure: true},
		{ID: "1", Nodes: map[machine.NodeID]string{"1": "tcp:localhost:7", "2": "elsewhere.example:7"}},
	} {
		must(t, c.Validate())
	}
}

func many(count int) map[machine.NodeID]string {
	all := map[machine.NodeID]string{}
	for i := range count {
		all[machine.NodeID(fmt.Sprint(i))] = "127.0.0.1:1"
	}
	return all
}
