package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"weensydb/sim"
)

// TestDisk: when the disk is full, or has failed to sync once, the node ends for good. What it
// has acknowledged is there in its next life, even if the machine has crashed, too.
func TestDisk(t *testing.T) {
	const notes = 2 * journalCut / MaxBody // so that a snapshot is needed, for which there is no room
	for name, refuse := range map[string]func(*sim.Disk, *atomic.Bool){
		"full": func(d *sim.Disk, _ *atomic.Bool) { d.SetCapacity(1) }, // nothing can grow
		"sync": func(_ *sim.Disk, fail *atomic.Bool) { fail.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			nodes, disk := addresses(t, "unix", 2), sim.NewDisk(1)
			var fail atomic.Bool // once: a second try may succeed, and mean nothing
			disk.Refuse = func(op, _ string) error {
				if op == "sync" && fail.Swap(false) {
					return syscall.EIO
				}
				return nil
			}
			a := start(t, Config{ID: "1", Nodes: nodes})
			b := start(t, Config{ID: "2", Nodes: nodes, disk: disk})
			refuse(disk, &fail)
			var want []string
			for i := range notes {
				want = append(want, fmt.Sprint(i, strings.Repeat("x", MaxBody-10)))
				must(t, a.Do(note{"2", want[i]}))
			}
			<-b.Life().Done()
			if err := b.Do(note{"1", "never"}); err == nil || errors.Is(err, ErrClosed) {
				t.Errorf("it goes on: %v", err)
			}
			b.Close()
			a.links["2"].mu.Lock()
			acknowledged := notes - len(a.links["2"].waiting)
			a.links["2"].mu.Unlock()
			disk = disk.Crash()
			disk.SetCapacity(0)
			j, err := openJournal(Config{disk: disk, Logger: a.config.Logger})
			must(t, err)
			if n := len(j.recovered); n < acknowledged {
				t.Errorf("%d notes are acknowledged, and %d are on disk", acknowledged, n)
			}
			must(t, j.close())
			b = start(t, Config{ID: "2", Nodes: nodes, disk: disk})
			must(t, a.Flush(t.Context()))
			if g := slices.Compact(slices.Sorted(slices.Values(got(t, b)))); !slices.Equal(g, want) { // some arrive in both lives
				t.Errorf("it has %d notes, not %d", len(g), notes)
			}
		})
	}
}
