package testutil

import (
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"unsafe"
)

// NeedDirectWrites skips the test unless its temporary directory is on ext4 and takes asynchronous
// direct writes. It shares no code with the log, so a log that stops using them fails its tests.
func NeedDirectWrites(t testing.TB) {
	t.Helper()
	const ext4, block = 0xef53, 4 << 10
	dir := t.TempDir()
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil || fs.Type != ext4 {
		t.Skipf("direct writes need ext4, not file system %#x (%v)", fs.Type, err)
	}
	page, err := syscall.Mmap(-1, 0, block, syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Munmap(page)
	f, err := os.OpenFile(filepath.Join(dir, "probe"), os.O_CREATE|os.O_WRONLY|syscall.O_DIRECT, 0o600)
	if err == nil {
		_, err = f.Write(page)
		f.Close()
	}
	if err == nil {
		err = probeAIO()
	}
	if err != nil {
		t.Skipf("direct writes need O_DIRECT and asynchronous I/O: %v", err)
	}
}

// probeAIO submits no requests. It keeps its context, because io_destroy is slow.
var probeAIO = sync.OnceValue(func() error {
	var context uintptr
	_, _, errno := syscall.Syscall(syscall.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&context)), 0)
	if errno == 0 {
		_, _, errno = syscall.Syscall(syscall.SYS_IO_SUBMIT, context, 0, 0)
	}
	if errno != 0 {
		return errno
	}
	return nil
})
