package dsm

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// newLocal creates a region with a name of its own until the test ends.
func newLocal(t testing.TB, size int, perm fs.FileMode) (*Local, string) {
	t.Helper()
	name := "test-" + rand.Text()
	l, err := CreateLocal(name, size, perm)
	must(t, err)
	t.Cleanup(func() { l.Detach(); RemoveLocal(name) })
	return l, name
}

func attachLocal(t testing.TB, name string, access Access) *Local {
	t.Helper()
	l, err := AttachLocal(name, access)
	must(t, err)
	t.Cleanup(func() { l.Detach() })
	return l
}

func lock(t testing.TB, l *Local, wantAbandoned bool) {
	t.Helper()
	abandoned, err := l.Lock(t.Context())
	if must(t, err); abandoned != wantAbandoned {
		t.Errorf("abandoned is %v", abandoned)
	}
}

// wantLocked checks that Lock waits. A Lock that does not would succeed before the timeout.
func wantLocked(t testing.TB, l *Local) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	_, err := l.Lock(ctx)
	wantError(t, "Lock", err, context.DeadlineExceeded)
}

type localConfig struct {
	Name       string
	Increments int // if 0, the child writes half a change and keeps the lock
	User       int // if not 0, the child reports what this user may do
}

var localChild = testutil.Role[localConfig]("DSM_LOCAL")

func runLocalChild(c localConfig) error {
	if c.User != 0 {
		return reportRights(c)
	}
	l, err := AttachLocal(c.Name, ReadWrite)
	if err != nil {
		return err
	}
	if c.Increments > 0 {
		return count(l, c.Increments)
	}
	if _, err := l.Lock(context.Background()); err != nil {
		return err
	}
	l.Bytes()[0]++
	fmt.Println("locked")
	io.Copy(io.Discard, os.Stdin)
	return l.Detach()
}

// count increments a counter, in a way that loses updates without the lock.
func count(l *Local, increments int) error {
	for range increments {
		if abandoned, err := l.Lock(context.Background()); err != nil || abandoned {
			return fmt.Errorf("abandoned: %v, error: %v", abandoned, err)
		}
		n := binary.LittleEndian.Uint64(l.Bytes())
		runtime.Gosched()
		binary.LittleEndian.PutUint64(l.Bytes(), n+1)
		if err := l.Unlock(); err != nil {
			return err
		}
	}
	return nil
}

func TestLocalLockExcludes(t *testing.T) {
	t.Parallel()
	const increments = 1000
	l, name := newLocal(t, 8, 0o600)
	children := []*testutil.Child{localChild.Start(t, localConfig{Name: name, Increments: increments}), localChild.Start(t, localConfig{Name: name, Increments: increments})}
	testutil.Eventually(t, "a child", func() bool {
		lock(t, l, false)
		defer l.Unlock()
		return binary.LittleEndian.Uint64(l.Bytes()) > 0
	})
	locals := []*Local{l, l, attachLocal(t, name, ReadWrite)}
	must(t, testutil.Concurrently(len(locals), func(i int) error { return count(locals[i], increments) }))
	for _, child := range children {
		must(t, child.Stop())
	}
	if n := binary.LittleEndian.Uint64(l.Bytes()); n != 5*increments {
		t.Errorf("the counter is %d, want %d", n, 5*increments)
	}
}

func TestLocalLockSurvivesItsHolder(t *testing.T) {
	t.Parallel()
	l, name := newLocal(t, 2, 0o600)
	reader := attachLocal(t, name, ReadOnly)
	for range 2 { // the second holder dies while it should repair
		child := localChild.Start(t, localConfig{Name: name})
		child.Expect(t, "locked")
		wantLocked(t, l)
		wantLocked(t, reader)
		child.Kill()
		lock(t, reader, true)
		must(t, reader.Unlock())
	}
	lock(t, l, true)
	if mem := reader.Bytes(); len(mem) != 2 || mem[0] != 2 {
		t.Errorf("the region holds %v", mem)
	}
	must(t, l.Unlock())
	lock(t, l, false)
	must(t, l.Detach())
	lock(t, reader, true)
}

func TestLocalWaiters(t *testing.T) {
	l, name := newLocal(t, 1, 0o600)
	readers := []*Local{attachLocal(t, name, ReadOnly), attachLocal(t, name, ReadOnly)}
	lock(t, readers[0], false)
	lock(t, readers[1], false)
	wantLocked(t, readers[0])
	ended := make(chan error)
	for range 2 {
		go func() { _, err := l.Lock(t.Context()); ended <- err }()
	}
	testutil.Eventually(t, "a waiter", func() bool { return len(l.turn) == 1 })
	if l.Unlock() == nil {
		t.Error("a waiter can unlock")
	}
	must(t, l.Detach())
	wantError(t, "a waiter", <-ended, ErrDetached)
	wantError(t, "the next waiter", <-ended, ErrDetached)
	wantError(t, "Unlock", l.Unlock(), ErrDetached)
	must(t, readers[0].Unlock())
	must(t, readers[1].Unlock())
	lock(t, attachLocal(t, name, ReadWrite), false)
}

func TestLocalLifetime(t *testing.T) {
	l, name := newLocal(t, 5000, 0o600)
	copy(l.Bytes()[4995:], "hello")
	must(t, l.Detach())
	if l.Bytes() != nil || l.Detach() != nil {
		t.Error("Bytes or a second Detach is wrong")
	}
	_, err := CreateLocal(name, 1, 0o600)
	wantError(t, "a second CreateLocal", err, fs.ErrExist)
	reader := attachLocal(t, name, ReadOnly)
	mem := reader.Bytes()
	if fault, _ := (&window{mem: mem, size: len(mem)}).run(func(mem []byte) error { mem[0] = 1; return nil }); fault == noFault {
		t.Error("a read-only attachment can write")
	}
	if runtime.GOOS != "windows" {
		must(t, RemoveLocal(name))
		_, err = AttachLocal(name, ReadOnly)
		wantError(t, "AttachLocal", err, fs.ErrNotExist)
		wantError(t, "a second RemoveLocal", RemoveLocal(name), fs.ErrNotExist)
	}
	if got := string(mem[4994:]); got != "\x00hello" {
		t.Errorf("the region ends with %q", got)
	}
}

func TestLocalBadInput(t *testing.T) {
	name := "test-" + rand.Text()
	defer RemoveLocal(name)
	for _, c := range []struct {
		size int
		perm fs.FileMode
	}{{0, 0o600}, {-1, 0o600}, {int(^uint(0) >> 1), 0o600}, {1, 0o400}, {1, 0o700}, {1, 600}, {1, fs.ModeSetuid | 0o600}} {
		_, err := CreateLocal(name, c.size, c.perm)
		wantError(t, fmt.Sprint(c), err, ErrInvalid)
	}
	header := "weensydb-dsm 1\n\x00\x02" + string(make([]byte, headerSize-17))
	for _, content := range []string{"", header, header + "a", header + "abc", "W" + header[1:] + "ab"} {
		must(t, os.WriteFile(localPath(name), []byte(content), 0o600))
		_, err := AttachLocal(name, ReadWrite)
		wantError(t, fmt.Sprint(len(content), " bytes"), err, ErrCorrupt)
	}
	must(t, os.WriteFile(localPath(name), []byte(header+"ab"), 0o600))
	if got := string(attachLocal(t, name, ReadOnly).Bytes()); got != "ab" {
		t.Errorf("a file in format 1 holds %q", got)
	}
}
