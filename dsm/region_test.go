package dsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
)

// TestModel compares attachments with a plain slice. They map memory as machines with pages of
// 4, 16 and 64 KiB do.
func TestModel(t *testing.T) {
	onBoth(t, func(t *testing.T, db DB) {
		ctx, random := t.Context(), rand.New(rand.NewPCG(testutil.Seed(t), 0))
		model := make([]byte, 77*PageSize+123)
		must(t, Create(ctx, db, name, len(model)))
		var regions [3]*Region
		for step := range testutil.Size(150, 1000, 20000) {
			i := random.IntN(len(regions))
			if regions[i] == nil || random.IntN(10) == 0 {
				if regions[i] != nil {
					must(t, regions[i].Detach())
				}
				regions[i] = attach(t, db, ReadWrite)
				regions[i].unit = max(regions[i].unit, 1<<(2*i))
			}
			r, length := regions[i], random.IntN(1<<random.IntN(18))
			from, to := random.IntN(len(model)-length+1), random.IntN(len(model)-length+1)
			got := make([]byte, length)
			switch random.IntN(4) {
			case 0:
				for i := range got {
					got[i] = byte(random.Uint32())
				}
				_, err := r.WriteAt(got, int64(to))
				must(t, err)
				copy(model[to:], got)
				continue
			case 1:
				change := func(mem []byte) error { // not idempotent, so a restart must undo it
					mem[to/2]++
					copy(mem[to:], mem[from:from+length])
					return nil
				}
				must(t, r.Update(ctx, change))
				change(model)
				continue
			case 2:
				must(t, r.Sync(ctx))
				_, err := r.ReadAt(got, int64(from))
				must(t, err)
			case 3:
				must(t, r.Sync(ctx))
				must(t, r.View(ctx, func(mem []byte) error { copy(got, mem[from:]); return nil }))
			}
			if !bytes.Equal(got, model[from:from+length]) {
				t.Fatalf("step %d: %d bytes at %d differ from the model", step, length, from)
			}
		}
		r := attach(t, db, ReadOnly)
		must(t, r.View(ctx, func(mem []byte) error {
			if !bytes.Equal(mem, model) || cap(mem) != r.Size() {
				return errors.New("the region differs from the model")
			}
			return nil
		}))
	})
}

func TestReaderAt(t *testing.T) {
	r := newRegion(t, openDB(t, weensydb.Config{}), PageSize+5)
	want := bytes.Repeat([]byte("abc"), r.Size()/3)
	if n, err := r.WriteAt(want, 0); n != r.Size() || err != nil {
		t.Fatal(n, err)
	}
	must(t, iotest.TestReader(io.NewSectionReader(r, 0, int64(r.Size())), want))
	for off, want := range map[int64]int{PageSize: 5, PageSize + 5: 0, math.MaxInt64: 0} {
		if n, err := r.ReadAt(make([]byte, 6), off); n != want || err != io.EOF {
			t.Errorf("at %d: %d bytes and %v, want %d and EOF", off, n, err, want)
		}
	}
}

func TestPagesAreCopiedOnceAndBroadcast(t *testing.T) {
	onBoth(t, func(t *testing.T, db DB) {
		writer, counted := newRegion(t, db, 64*PageSize), &spy{DB: db}
		reader := attach(t, counted, ReadOnly)
		requests, keys := counted.requests.Load(), counted.keysRead.Load()
		peek(t, reader, 20*PageSize)
		if r, k := counted.requests.Load()-requests, counted.keysRead.Load()-keys; r != 1 || k != int64(2+reader.unit) {
			t.Errorf("the first read took %d requests for %d keys", r, k)
		}
		poke(t, writer, 50*PageSize, 1)
		poke(t, writer, 20*PageSize, 7)
		testutil.Eventually(t, "the broadcast", func() bool { return peek(t, reader, 20*PageSize) == 7 })
		var b [1]byte
		if _, err := reader.ReadAt(b[:], 20*PageSize); err != nil || b[0] != 7 {
			t.Errorf("ReadAt gives %d, %v", b[0], err)
		}
		if sent := counted.requests.Load() - requests - 1; sent != 0 {
			t.Errorf("reading a cached page sent %d requests", sent)
		}
		if _, missing, _ := reader.cache.lookUp([]int{50}); len(missing) != 1 {
			t.Error("a page that was never read has a copy")
		}
	})
}

func TestCachedPagesCauseNoReadAhead(t *testing.T) {
	counted := &spy{DB: openDB(t, weensydb.Config{})}
	r := newRegion(t, counted, 400*PageSize)
	length := (readAheadAfter + 1) * r.unit * PageSize
	_, err := r.ReadAt(make([]byte, length), 0)
	must(t, err)
	before := counted.requests.Load()
	must(t, r.View(t.Context(), func(mem []byte) error { return scan(mem[:length]) }))
	if sent := counted.requests.Load() - before; sent != 0 {
		t.Errorf("a scan of cached pages sent %d requests", sent)
	}
}

// TestViewsDoNotWait needs newer and further pages inside a View, which keeps its own state.
func TestViewsDoNotWait(t *testing.T) {
	r, ctx := newRegion(t, openDB(t, weensydb.Config{}), 2*far), t.Context()
	peek(t, r, 0)
	must(t, r.View(ctx, func(outer []byte) error {
		poke(t, r, 0, 1)
		if a, b := peek(t, r, 0), peek(t, r, far); a != 1 || b != 0 || outer[0] != 0 {
			t.Errorf("the inner Views see %d and %d, and the outer one %d", a, b, outer[0])
		}
		wantError(t, "a write", r.View(ctx, increment(0)), ErrReadOnly)
		return nil
	}))
	if b := peek(t, r, 0); b != 1 {
		t.Errorf("the next View sees %d", b)
	}
}

func TestRegionOutlivesItsServer(t *testing.T) {
	t.Parallel()
	config := weensydb.Config{Dir: t.TempDir(), Memcache: []string{testutil.ReserveAddr(t)}}
	server := openDB(t, config)
	r := newRegion(t, openClient(t, client.Config{Addr: server.MemcacheAddr()}), 64*PageSize)
	poke(t, r, 0, 1)
	must(t, server.Close())
	if b := peek(t, r, 0); b != 1 {
		t.Errorf("without the server, the cached page has %d", b)
	}
	poke(t, attach(t, openDB(t, config), ReadWrite), 1, 2)
	must(t, r.Update(t.Context(), func(mem []byte) error { mem[40*PageSize] = mem[0] + mem[1]; return nil }))
	if b := peek(t, r, 40*PageSize); b != 3 {
		t.Errorf("after the restart: %d, want 3", b)
	}
}

func TestCopiesOfAnotherDatabaseAreDropped(t *testing.T) {
	t.Parallel()
	addr, other := []string{testutil.ReserveAddr(t)}, t.TempDir()
	successor := openDB(t, weensydb.Config{Dir: other})
	for range 20 { // it passes the position of the first
		must(t, successor.Set(t.Context(), "other", nil))
	}
	must(t, successor.Close())
	server := openDB(t, weensydb.Config{Memcache: addr})
	r := newRegion(t, openClient(t, client.Config{Addr: addr[0]}), PageSize)
	poke(t, r, 0, 1)
	peek(t, r, 0)
	must(t, server.Close())
	openDB(t, weensydb.Config{Dir: other, Memcache: addr})
	testutil.Eventually(t, "the region is gone", func() bool {
		return errors.Is(r.View(t.Context(), func([]byte) error { return nil }), errRemoved)
	})
}

// TestRestartsAreFew scans and samples a region that has no copies yet.
func TestRestartsAreFew(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	db, pages := openDB(t, weensydb.Config{}), 4*maxViewFaults
	must(t, Create(t.Context(), db, name, pages*PageSize))
	for order, c := range map[string]struct {
		page func(i int) int
		most int
	}{
		"forward":  {func(i int) int { return i }, 20},
		"backward": {func(i int) int { return pages - 1 - i }, 20},
		"random":   {func(i int) int { return i * 6007 % pages }, 10 * faultsPerDoubling},
	} {
		r, runs, sum := attach(t, db, ReadOnly), 0, byte(0)
		must(t, r.View(t.Context(), func(mem []byte) error {
			runs++
			for i := range pages {
				sum += mem[c.page(i)*PageSize]
			}
			return nil
		}))
		if runs > c.most || sum != 0 {
			t.Errorf("%s: %d runs with the sum %d, want at most %d", order, runs, sum, c.most)
		}
		must(t, r.Detach())
	}

	r := attach(t, db, ReadOnly)
	for n := 0; n < pages; n += 3 {
		if peek(t, r, n*PageSize); r.view.faults > maxViewFaults+1 {
			t.Fatalf("the window has %d ranges", r.view.faults)
		}
	}
}

func TestReadOnly(t *testing.T) {
	db, ctx := openDB(t, weensydb.Config{}), t.Context()
	writer, write := newRegion(t, db, PageSize), func(mem []byte) error { mem[0] = 1; return nil }
	reader := attach(t, db, ReadOnly)
	wantError(t, "Update", reader.Update(ctx, write), ErrReadOnly)
	_, err := reader.WriteAt([]byte{1}, 0)
	wantError(t, "WriteAt", err, ErrReadOnly)
	wantError(t, "a write in a View", reader.View(ctx, write), ErrReadOnly)
	wantError(t, "a write in a writer's View", writer.View(ctx, write), ErrReadOnly)
	must(t, reader.Sync(ctx))
	if peek(t, reader, 0) != 0 || peek(t, writer, 0) != 0 {
		t.Error("the region has changed")
	}
}

func TestRights(t *testing.T) {
	t.Parallel()
	users := authtest.File(t, "reader secret read dsm/region/", "writer secret read,write dsm/region/", "other secret read,write dsm/other/")
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: users})
	must(t, err)
	db := openDB(t, weensydb.Config{Security: security})
	as := func(user string) DB {
		return openClient(t, client.Config{Addr: db.MemcacheAddr(), User: user, Password: "secret"})
	}
	ctx, reader, writer := t.Context(), as("reader"), as("writer")
	wantError(t, "a reader creates", Create(ctx, reader, name, 1), client.ErrDenied)
	poke(t, newRegion(t, writer, 1), 0, 1)
	r := attach(t, reader, ReadWrite)
	_, err = r.WriteAt([]byte{2}, 0)
	wantError(t, "a reader writes", err, client.ErrDenied)
	wantError(t, "a reader removes", Remove(ctx, reader, name), client.ErrDenied)
	if b := peek(t, r, 0); b != 1 {
		t.Errorf("the reader sees %d, want 1", b)
	}
	_, err = Attach(ctx, as("other"), name, ReadOnly)
	wantError(t, "another user attaches", err, client.ErrDenied)
	must(t, Remove(ctx, writer, name))
}

func TestUpdateLimit(t *testing.T) {
	testutil.Heavy(t)
	onBoth(t, func(t *testing.T, db DB) {
		r, ctx := newRegion(t, db, 1100*PageSize), t.Context()
		mark := func(pages int) func([]byte) error {
			return func(mem []byte) error {
				for n := range pages {
					mem[n*PageSize]++
				}
				return nil
			}
		}
		before, err := db.Position(ctx)
		must(t, err)
		err = r.Update(ctx, mark(MaxUpdatePages+1))
		if want := "it changes 1001 pages of 4096 bytes, and the limit is 1000"; !errors.Is(err, ErrTooLarge) || !strings.Contains(err.Error(), want) {
			t.Errorf("Update: %v, want ErrTooLarge and %q", err, want)
		}
		_, err = r.WriteAt(make([]byte, MaxUpdatePages*PageSize), 1)
		wantError(t, "WriteAt", err, ErrTooLarge)
		if after, _ := db.Position(ctx); after != before || peek(t, r, 0) != 0 {
			t.Error("a rejected update has changed something")
		}
		must(t, r.Update(ctx, mark(MaxUpdatePages)))
		must(t, r.View(ctx, func(mem []byte) error {
			if ones := bytes.Count(mem, []byte{1}); ones != MaxUpdatePages {
				return fmt.Errorf("%d pages have changed", ones)
			}
			return nil
		}))
	})
}

func TestErrorsAndPanicsChangeNothing(t *testing.T) {
	r, ctx := newRegion(t, openDB(t, weensydb.Config{}), PageSize), t.Context()
	if err := r.Update(ctx, func(mem []byte) error { mem[0] = 1; return io.EOF }); err != io.EOF {
		t.Errorf("Update returns %v, not the function's error", err)
	}
	if err := r.View(ctx, func([]byte) error { return io.EOF }); err != io.EOF {
		t.Errorf("View returns %v, not the function's error", err)
	}
	foreign, err := reserve(64 << 10)
	must(t, err)
	defer release(foreign)
	for what, f := range map[string]func([]byte) error{
		"its own":            func([]byte) error { panic("its own") },
		"index out of range": func(mem []byte) error { return fmt.Errorf("%d", mem[r.Size()]) },
		"invalid memory":     func([]byte) error { return fmt.Errorf("%d", foreign[0]) },
	} {
		for _, call := range []func(context.Context, func([]byte) error) error{r.View, r.Update} {
			func() {
				defer func() {
					if reason := recover(); !strings.Contains(fmt.Sprint(reason), what) {
						t.Errorf("the panic is %v, want %q", reason, what)
					}
				}()
				call(ctx, f)
			}()
		}
	}
	poke(t, r, 1, 1) // needs the locks that the panics have passed
	if peek(t, r, 0) != 0 || peek(t, r, 1) != 1 {
		t.Error("the region is wrong")
	}
}

// errorsOf returns the errors of all operations of a Region.
func errorsOf(ctx context.Context, r *Region) []error {
	_, read := r.ReadAt(make([]byte, 1), 0)
	_, write := r.WriteAt(make([]byte, 1), 0)
	touch := func(mem []byte) error { return fmt.Errorf("the byte is %d", mem[0]) }
	return []error{read, write, r.View(ctx, touch), r.Update(ctx, touch), r.Sync(ctx)}
}

func TestRemove(t *testing.T) {
	onBoth(t, func(t *testing.T, db DB) {
		ctx := t.Context()
		keys := func() (n int) {
			for _, err := range db.All(ctx, "dsm/") {
				must(t, err)
				n++
			}
			return n
		}
		late, release := delayed(db)
		r := newRegion(t, late, 3*PageSize)
		poke(t, attach(t, db, ReadWrite), PageSize, 1)
		wantError(t, "a second Create", Create(ctx, db, name, 1), fs.ErrExist)

		// A Remove that was interrupted, and a new region of the same name.
		must(t, removeHeader(ctx, db, name))
		next := newRegion(t, db, 3*PageSize)
		poke(t, next, 0, 2)
		must(t, deletePages(ctx, db, name))
		if n := keys(); n != 3 || peek(t, next, PageSize) != 0 {
			t.Errorf("the new region has %d keys, want 3, or an old page", n)
		}
		_, err := r.WriteAt([]byte{1}, 0)
		wantError(t, "a write before the broadcast", err, fs.ErrNotExist)
		release()
		testutil.Eventually(t, "the broadcast", func() bool { return r.View(ctx, func([]byte) error { return nil }) != nil })
		for _, err := range errorsOf(ctx, r) {
			wantError(t, "after Remove", err, fs.ErrNotExist)
		}

		must(t, Remove(ctx, db, name))
		if n := keys(); n != 0 {
			t.Errorf("%d keys are left", n)
		}
		wantError(t, "a second Remove", Remove(ctx, db, name), fs.ErrNotExist)
		_, err = Attach(ctx, db, name, ReadOnly)
		wantError(t, "Attach", err, fs.ErrNotExist)
		must(t, next.Detach())
		for _, err := range errorsOf(ctx, next) {
			wantError(t, "after Detach", err, ErrDetached)
		}
	})
}

func TestBadInput(t *testing.T) {
	db, ctx := openDB(t, weensydb.Config{}), t.Context()
	for _, bad := range []string{"", "a/b", "../a", "a b", "a\x1b[2J", "é", strings.Repeat("a", 101)} {
		_, attached := Attach(ctx, db, bad, ReadOnly)
		_, created := CreateLocal(bad, 1, 0o600)
		_, mapped := AttachLocal(bad, ReadOnly)
		for _, err := range []error{Create(ctx, db, bad, 1), Remove(ctx, db, bad), attached, created, mapped, RemoveLocal(bad)} {
			if !errors.Is(err, ErrInvalid) || strings.Contains(err.Error(), "\x1b") {
				t.Errorf("the name %q: %q", bad, err)
			}
		}
	}
	for _, size := range []int{-1, 0, MaxSize + 1} {
		wantError(t, "a bad size", Create(ctx, db, name, size), ErrInvalid)
	}
	r := newRegion(t, db, MaxSize)
	poke(t, r, MaxSize-1, 1)
	_, err := Attach(ctx, db, name, 2)
	wantError(t, "a bad access", err, ErrInvalid)
	_, err = r.ReadAt(nil, -1)
	wantError(t, "a negative offset", err, ErrInvalid)
	for _, off := range []int64{-1, MaxSize - 1, math.MaxInt64} {
		_, err = r.WriteAt([]byte{2, 2}, off)
		wantError(t, "a write outside", err, ErrInvalid)
	}

	must(t, db.Set(ctx, r.pageKey(0), []byte("short")))
	_, err = r.ReadAt(make([]byte, 1), 0)
	wantError(t, "a short page", err, ErrCorrupt)
	for _, header := range []string{"", "hello", "weensydb-dsm 2 1 A", "weensydb-dsm 1 0 A", "weensydb-dsm 1 2000000000 A", "weensydb-dsm 1 1 A/", "weensydb-dsm 1 1 A B", "weensydb-dsm 1 1 A"} {
		must(t, db.Set(ctx, r.headerKey(), []byte(header)))
		_, err = Attach(ctx, db, name, ReadOnly)
		wantError(t, header, err, ErrCorrupt)
	}

	cache := openDB(t, weensydb.Config{Cache: true})
	wantError(t, "an embedded cache", Create(ctx, cache, name, 1), client.ErrNoLog)
	wantError(t, "a cache", Create(ctx, openClient(t, client.Config{Addr: cache.MemcacheAddr()}), name, 1), client.ErrNoLog)
}

// TestStoredFormat reads a region in format 1, as an import stores it: with the CAS tokens of another database.
func TestStoredFormat(t *testing.T) {
	onBoth(t, func(t *testing.T, db DB) {
		for key, value := range map[string]string{
			"dsm/region/header": "weensydb-dsm 1 400000 ID", "dsm/region/ID/version": "V", "dsm/region/ID/17": strings.Repeat("x", 4096),
		} {
			must(t, db.Coordinator().Commit(t.Context(), "", []lowlevel.Step{{Kind: lowlevel.Put, Key: key, Value: []byte(value), Token: 1 << 40}}))
		}
		r, other := attach(t, db, ReadWrite), attach(t, db, ReadOnly)
		if r.Size() != 400000 || peek(t, other, 17*4096-1) != 0 || peek(t, other, 17*4096) != 'x' {
			t.Error("the region is wrong")
		}
		poke(t, r, 17*4096, 'y')
		must(t, other.Sync(t.Context()))
		if b := peek(t, other, 17*4096); b != 'y' {
			t.Errorf("after an update: %q", b)
		}
	})
}
