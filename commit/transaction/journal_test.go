package transaction

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"weensydb/machine"
	"weensydb/sim"
)

// TestJournal: what is decided and not forgotten is there after a crash, however often the
// log was cut; and it does not grow.
func TestJournal(t *testing.T) {
	disk := sim.NewDisk(1)
	open := func() *journal {
		j, err := openJournal(Config{fs: disk, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	j := open()
	name := j.name
	var workers []machine.NodeID
	for i := range 1000 {
		workers = append(workers, machine.NodeID(fmt.Sprintf("%064d", i)))
	}
	seen, cuts := map[string]bool{}, 0
	decide := func() string {
		id, room, err := j.begin(context.Background(), workers)
		if err != nil {
			t.Fatal(err)
		}
		if seen[id] || !strings.HasPrefix(id, name+"-") {
			t.Fatalf("the ID %s: %v", id, seen[id])
		}
		seen[id] = true
		decision := fmt.Appendf(nil, `{"n":%d,"room":"%s"}`, len(seen), strings.Repeat("x", 100_000))
		if err := j.decide(id, decision, room); err != nil {
			t.Fatal(err)
		}
		return id
	}
	for range 3 {
		kept := decide()
		for range 60 {
			j.forget(decide())
			if j.long() {
				if err := j.cut(); err != nil {
					t.Fatal(err)
				}
				cuts++
			}
		}
		if used := disk.Used(); used > 4*longLog {
			t.Errorf("the log takes %d bytes", used)
		}
		disk = disk.Crash()
		_ = j.log.Close() // of a machine that is no more
		j = open()
		left := j.unfinished()
		if len(left[kept]) < 100_000 || j.name != name {
			t.Fatalf("%s is forgotten, or the name is %s", kept, j.name)
		}
		for id := range left {
			j.forget(id)
		}
	}
	if cuts < 3 {
		t.Errorf("cut %d times", cuts)
	}
	if err := j.log.Close(); err != nil {
		t.Error(err)
	}
}

// TestRestored: IDs are not repeated, even if the log is an old copy.
func TestRestored(t *testing.T) {
	dir, name, seen := t.TempDir(), "", map[string]bool{}
	begin := func(dir string) {
		j, err := openJournal(Config{Dir: dir, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		id, _, err := j.begin(t.Context(), []machine.NodeID{"a"})
		if err != nil || seen[id] || name != "" && j.name != name {
			t.Errorf("ID %s of log %s, seen: %v, %v", id, j.name, seen[id], err)
		}
		name, seen[id] = j.name, true
		if err := j.log.Close(); err != nil {
			t.Error(err)
		}
	}
	begin(dir)
	for range 3 {
		backup := t.TempDir()
		if err := os.CopyFS(backup, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		begin(backup)
	}
}
