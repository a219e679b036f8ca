package disk

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
)

// zeroFile returns a file of zeros and its Appender.
func zeroFile(t *testing.T, size int) (*os.File, *Appender) {
	t.Helper()
	testutil.NeedDirectWrites(t)
	f, err := os.Create(filepath.Join(t.TempDir(), "segment"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if _, err := f.Write(make([]byte, size)); err != nil {
		t.Fatal(err)
	}
	a := NewAppender(f)
	if a == nil {
		t.Fatal("no Appender, although the system supports one")
	}
	t.Cleanup(func() { a.Close() })
	return f, a
}

// TestAppenderContent mixes blocking and asynchronous writes of all sizes, gaps, ordinary writes and cached reads.
func TestAppenderContent(t *testing.T) {
	const size = maxDirect + 200*DirectBlock + 512
	f, a := zeroFile(t, size)
	random := rand.NewChaCha8([32]byte{})
	want, got := make([]byte, size), make([]byte, size)
	at := 0
	write := func(gap, length int, direct bool) {
		t.Helper()
		at += gap
		b := want[at : at+length]
		random.Read(b)
		done, err := a.Write(b, int64(at), random.Uint64()%2 == 0)
		if err == nil && !done {
			_, err = f.WriteAt(b, int64(at))
		}
		if err != nil || done != direct {
			t.Fatalf("%d bytes at %d: done is %t, error %v", length, at, done, err)
		}
		from, to := max(0, at-2*DirectBlock), min(size, at+length+2*DirectBlock)
		if _, err := f.ReadAt(got[from:to], int64(from)); err != nil || !bytes.Equal(got[from:to], want[from:to]) {
			t.Fatalf("wrong content after %d bytes at %d (error %v)", length, at, err)
		}
		at += length
	}
	write(0, DirectBlock, true)
	write(0, DirectBlock-3, true)
	write(8, 1, true)
	for range 30 {
		write(int(random.Uint64()%16), 1+int(random.Uint64()%(1<<(random.Uint64()%16))), true)
	}
	write(0, maxDirect+1, false)
	write(0, 100, true)
	write(0, size-at-10, false) // padding would extend the file
	if info, err := f.Stat(); err != nil || info.Size() != size {
		t.Errorf("the size has changed: %v, %v", info, err)
	}
}

func TestAppenderIsSynchronous(t *testing.T) {
	_, a := zeroFile(t, DirectBlock)
	const want = unix.O_DIRECT | unix.O_DSYNC
	if flags, err := unix.FcntlInt(a.direct.Fd(), unix.F_GETFL, 0); err != nil || flags&want != want {
		t.Errorf("flags %#x, error %v", flags, err)
	}
}

func TestAppenderReadsOnlyOnce(t *testing.T) {
	f, a := zeroFile(t, 2*DirectBlock)
	for at := int64(64); at < DirectBlock+2000; at += 1000 {
		if done, err := a.Write(make([]byte, 995), at, false); !done || err != nil {
			t.Fatalf("at %d: done is %t, error %v", at, done, err)
		}
		f.Close()
	}
}

func TestAppenderReportsFailure(t *testing.T) {
	_, a := zeroFile(t, DirectBlock)
	unreadable, err := unix.Mmap(-1, 0, DirectBlock, unix.PROT_NONE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(unreadable)
	if _, err := a.waiter.write(a.direct, unreadable, 0); err != unix.EFAULT {
		t.Errorf("a write that the kernel fails: %v", err)
	}
	a.waiter.step = func(fd uintptr) bool {
		if !a.waiter.submitted {
			return a.waiter.advance(fd)
		}
		a.waiter.errno = unix.EINVAL // as from io_getevents, and not to be taken for a refusal
		return true
	}
	if _, err := a.Write([]byte("x"), 0, false); err == nil {
		t.Error("a write without a result has succeeded")
	}
}

func TestAppenderReportsFailureOfBlockingWrite(t *testing.T) {
	_, a := zeroFile(t, DirectBlock)
	a.direct.Close()
	if done, err := a.Write([]byte("x"), 0, true); !done || !errors.Is(err, unix.EBADF) {
		t.Errorf("done is %t, error %v", done, err)
	}
}

func TestAppenderRefused(t *testing.T) {
	_, a := zeroFile(t, DirectBlock)
	a.direct.Close() // io_submit fails, as under a system call filter
	if done, err := a.Write([]byte("x"), 0, false); done || err != nil {
		t.Errorf("done is %t, error %v", done, err)
	}
}

func TestAppenderOfReplacedFile(t *testing.T) {
	f, _ := zeroFile(t, DirectBlock)
	if err := errors.Join(os.Remove(f.Name()), os.WriteFile(f.Name(), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if a := NewAppender(f); a != nil {
		a.Close()
		t.Error("it would write to another file")
	}
}
