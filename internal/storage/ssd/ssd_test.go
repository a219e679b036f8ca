package ssd

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A manualStore has no goroutines: the test moves its clock and completes its operations.
type manualStore struct {
	*Store
	t       *testing.T
	running []*disk.Op
}

func openManual(t *testing.T, files ...File) *manualStore {
	m := &manualStore{t: t}
	var err error
	m.Store, err = Open(Options{
		Config: Config{Files: files, Timeout: 200 * time.Millisecond}, Logger: slog.New(slog.DiscardHandler),
		Intercept: func(_ string, op *disk.Op, _ func(...*disk.Op)) { m.running = append(m.running, op) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.closeFiles() })
	m.SetBuffers(64<<20, 64<<20)
	return m
}

// wait starts what is queued, and lets ticks pass.
func (m *manualStore) wait(ticks int64) {
	for _, q := range m.files[0].queues() {
		m.startQueued(m.files[0], q)
	}
	for range ticks {
		m.tick()
	}
}

// complete ends the i-th running operation. The disk has only zeros.
func (m *manualStore) complete(i int) {
	op := m.running[i]
	m.running = slices.Delete(m.running, i, i+1)
	clear(op.Data)
	op.Done(nil)
}

// write stores n values of zeros, and leaves their writes queued.
func (m *manualStore) write(n, size int) (refs []store.SSDRef) {
	for range n {
		ref, status := m.Write([]byte("key"), [][]byte{make([]byte, size)}, false)
		if status != store.OK {
			m.t.Fatal("a write has status ", status)
		}
		refs = append(refs, ref)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seal(&m.files[0].streams[spillStream])
	return refs
}

// drain completes the operations in order, each just within the timeout.
func (m *manualStore) drain() {
	for m.wait(0); len(m.running) > 0; m.wait(0) {
		m.wait(m.timeout - 1)
		m.complete(0)
	}
}

func (m *manualStore) fetch(refs []store.SSDRef) {
	for _, ref := range refs {
		m.Fetch([]store.SSDRef{ref}, func() {})
	}
}

func TestQueueingIsNoTimeout(t *testing.T) {
	m := openManual(t, File{filepath.Join(t.TempDir(), "values"), 64 << 20})
	refs := m.write(2*maxRunning, 1000)
	m.drain()
	m.write(3, batchSize)
	m.wait(0) // the reads also wait behind these writes
	m.fetch(refs)
	m.drain()
	if s := m.Stats(); s.Timeouts > 0 || s.Read != uint64(len(refs)) {
		t.Errorf("%+v", s)
	}
}

func TestOvertakenReadTimesOut(t *testing.T) {
	m := openManual(t, File{filepath.Join(t.TempDir(), "values"), 64 << 20})
	refs := m.write(2*maxRunning, 1000)
	m.drain()
	m.fetch(refs)
	for range m.timeout {
		m.wait(1)
		m.complete(1)
	}
	for _, ref := range []store.SSDRef{refs[0], refs[len(refs)-1]} {
		if _, status := m.Acquire(ref); status != store.TimedOut {
			t.Errorf("status %d", status)
		}
	}
	if queued := m.Stats().Queued; queued != int64(len(m.running)) || m.files[0].budget.buffered > m.timeout*8192 {
		t.Errorf("%d operations and %d bytes remain, with %d on the disk", queued, m.files[0].budget.buffered, len(m.running))
	}
}

// Callers that give up must not leave a slow disk a backlog, behind which the next ones would give up too.
func TestAbandonedReadsLeaveTheQueue(t *testing.T) {
	m := openManual(t, File{filepath.Join(t.TempDir(), "values"), 64 << 20})
	refs := m.write(2*maxRunning, 1000)
	m.drain()
	var ends []func()
	woken := 0
	for _, ref := range refs {
		end, _ := m.Fetch([]store.SSDRef{ref}, func() { woken++ })
		ends = append(ends, end)
	}
	wanted := refs[len(refs)-1]
	m.fetch([]store.SSDRef{wanted})
	m.wait(0)
	for _, end := range ends {
		end()
	}
	for m.wait(1); len(m.running) > 0; m.wait(0) {
		m.complete(0)
	}
	_, status := m.Acquire(wanted)
	if s := m.Stats(); s.Read != maxRunning+1 || s.Timeouts > 0 || woken != len(refs) || status != store.OK || len(m.reads) != 1 {
		t.Errorf("%d callers were woken, %d reads remain, and the status is %d; %+v", woken, len(m.reads), status, s)
	}
}

// Writers wait for a compaction, which must therefore not wait for a backlog of reads at each step.
func TestCompactionReadsFirst(t *testing.T) {
	m := openManual(t, File{filepath.Join(t.TempDir(), "values"), 64 << 20})
	refs := m.write(2*maxRunning, 1000)
	m.drain()
	m.fetch(refs)
	r, _ := m.locate(refs[0])
	source := &regionReader{store: m.Store, region: r, buffer: m.newBuffer(batchSize)}
	done := make(chan error)
	go func() { done <- source.fill() }()
	testutil.Eventually(t, "the read is queued", func() bool { return m.Stats().Queued > int64(len(refs)) })
	if m.wait(0); len(m.running[0].Data) != r.filled {
		t.Errorf("the first read has %d bytes, and the region %d", len(m.running[0].Data), r.filled)
	}
	m.drain()
	<-done
}

func TestLargeRecordIsWrittenAtOnce(t *testing.T) {
	m := openManual(t, File{filepath.Join(t.TempDir(), "values"), 64 << 20})
	m.Write([]byte("key"), [][]byte{make([]byte, batchSize)}, false)
	if m.wait(0); len(m.running) != 1 {
		t.Errorf("%d writes", len(m.running))
	}
}

func TestRegionSize(t *testing.T) {
	const block = disk.DirectBlock
	for _, c := range []struct{ file, configured, item, want int64 }{
		{1 << 20, 0, 1 << 20, 1<<18 - block},
		{64 << 20, 0, 1 << 20, 2 << 20},
		{1 << 40, 0, 1 << 20, 64 << 20},
		{1 << 30, 0, 10 << 20, 20 << 20},
		{64 << 20, 0, 10 << 20, 10<<20 + block},
		{1 << 30, 1 << 20, 10 << 20, 10<<20 + block},
		{1 << 30, 0, 1 << 30, 64 << 20},
	} {
		if got := (Config{RegionSize: c.configured}).regionSize(c.file, c.item); int64(got) != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
	if err := (Config{Files: []File{{"small", 1 << 20}, {"large", 8 << 40}}}).Validate(); err != nil {
		t.Error(err)
	}
}

// Release 0.3.0 numbers the regions across the files. The files here have been swapped since.
func TestFirstFormatWithTwoFiles(t *testing.T) {
	const run, regionSize = 7, 1 << 20
	var files []File
	layout := binary.AppendUvarint(nil, regionSize)
	for i, regions := range []int64{4, 6} {
		f := File{filepath.Join(t.TempDir(), fmt.Sprint(i)), headerSize + regions*regionSize}
		if os.WriteFile(f.Path, binary.LittleEndian.AppendUint64([]byte(magic), run), 0o600) != nil || os.Truncate(f.Path, f.Size) != nil {
			t.Fatal("cannot create ", f.Path)
		}
		files, layout = append(files, f), binary.AppendUvarint(layout, uint64(f.Size))
	}
	state := append([]byte{run, byte(len(layout))}, layout...)
	for number := range byte(10) {
		state = append(state, 0, number+1, 0, 0)
	}
	m := openManual(t, files[1], files[0])
	if ok, err := m.Restore(append(state, 0, 0)); !ok || err != nil {
		t.Fatal(ok, err)
	}
	for number, want := range [][2]int64{{0, 0}, {1, 0}, {0, 1}, {1, 1}, {0, 2}, {1, 2}, {0, 3}, {1, 3}, {1, 4}, {1, 5}} {
		if r := m.regions[number]; r.file.Name() != files[want[0]].Path || r.start != headerSize+want[1]*regionSize {
			t.Errorf("region %d is at byte %d of %s", number, r.start, r.file.Name())
		}
	}
}
