package fork

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Run forks, and describes on out what each process reads. It waits for the child to exit.
func Run(out io.Writer) error {
	shared, page, err := mapShared()
	if err != nil {
		return os.NewSyscallError("mmap", err)
	}
	defer unix.Munmap(page)
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("socketpair", err)
	}
	p := &process{out: out, parentEnd: ends[0], childEnd: ends[1]}
	p.printf("parent  mmap(%d bytes, MAP_SHARED|MAP_ANONYMOUS) = %p\n", len(page), shared)
	changeAfterFork(p, shared)
	return p.err
}

// A process is the parent or, after the fork, its child. A pair of sockets connects them.
type process struct {
	parentEnd, childEnd int
	pid                 int // what fork returned

	// Only the parent uses these.
	out      io.Writer
	err      error // the first
	ordinary *int  // keeps the variable on the heap, because a stack can move
}

// A report is what a process reads.
type report struct {
	pid              int
	shared, ordinary variable
}

type variable struct {
	address uintptr
	value   int
}

//go:nosplit
//go:norace
func (p *process) read(shared, ordinary *int) report {
	return report{
		pid:      p.pid,
		shared:   variable{uintptr(unsafe.Pointer(shared)), *shared},
		ordinary: variable{uintptr(unsafe.Pointer(ordinary)), *ordinary},
	}
}

// fork returns 0 in the child, and in the parent the child's ID, or -1.
//
//go:norace
func (p *process) fork() int {
	runtime.LockOSThread() // the signal mask belongs to a thread
	var all, previous unix.Sigset_t
	for i := range all.Val {
		all.Val[i] = ^all.Val[i]
	}
	err := unix.PthreadSigmask(unix.SIG_SETMASK, &all, &previous)
	if err == nil {
		pid, errno := clone()
		if errno == 0 && pid == 0 {
			return 0
		}
		unix.PthreadSigmask(unix.SIG_SETMASK, &previous, nil) // it has just succeeded
		if p.pid = pid; errno != 0 {
			err = errno
		}
	}
	runtime.UnlockOSThread()
	unix.Close(p.childEnd)
	if err != nil {
		p.pid = -1
	}
	p.check("fork", err)
	p.printf("parent  fork() = %d\n", p.pid)
	return p.pid
}

// clone is fork, which arm64 and other recent architectures do not have as a system call.
//
//go:nosplit
//go:norace
func clone() (pid int, errno syscall.Errno) {
	first, second := uintptr(unix.SIGCHLD), uintptr(0) // flags and stack
	if runtime.GOARCH == "s390x" {
		first, second = second, first
	}
	result, _, errno := syscall.RawSyscall6(unix.SYS_CLONE, first, second, 0, 0, 0, 0)
	return int(result), errno
}

// waitForParent also returns if the parent dies, so the child does not outlive it.
//
//go:nosplit
//go:norace
func (p *process) waitForParent() {
	var wakeUp byte
	syscall.RawSyscall(unix.SYS_CLOSE, uintptr(p.parentEnd), 0, 0)
	syscall.RawSyscall(unix.SYS_READ, uintptr(p.childEnd), uintptr(unsafe.Pointer(&wakeUp)), 1)
}

// printInChild sends a report for the parent to print.
//
//go:nosplit
//go:norace
func (p *process) printInChild(shared, ordinary *int) {
	r := p.read(shared, ordinary)
	syscall.RawSyscall(unix.SYS_WRITE, uintptr(p.childEnd), uintptr(unsafe.Pointer(&r)), unsafe.Sizeof(r))
}

//go:nosplit
//go:norace
func exit() {
	for {
		syscall.RawSyscall(unix.SYS_EXIT_GROUP, 0, 0, 0)
	}
}

// wakeChild lets the child run, prints its report, and waits for it to exit.
func (p *process) wakeChild() {
	socket := os.NewFile(uintptr(p.parentEnd), "socket to the child")
	defer socket.Close()
	if p.pid < 0 {
		return
	}
	_, err := socket.Write([]byte{1})
	p.check("waking the child", err)
	var r report
	_, err = io.ReadFull(socket, unsafe.Slice((*byte)(unsafe.Pointer(&r)), unsafe.Sizeof(r)))
	p.check("reading the child's report", err)
	p.printf("child   fork() = %d\n", r.pid)
	p.printReport("child   reads ", r)

	child, err := os.FindProcess(p.pid)
	if err == nil {
		_, err = child.Wait()
	}
	p.check("waiting for the child", err)
}

func (p *process) print(shared, ordinary *int) {
	p.ordinary = ordinary
	p.printReport("parent  stores", p.read(shared, ordinary))
}

func (p *process) printReport(action string, r report) {
	p.printf("%s shared = %d at %#x, ordinary = %d at %#x\n", action, r.shared.value, r.shared.address, r.ordinary.value, r.ordinary.address)
}

func (p *process) check(operation string, err error) {
	if err != nil {
		p.err = cmp.Or(p.err, fmt.Errorf("%s: %w", operation, err))
	}
}

func (p *process) printf(format string, args ...any) {
	if p.err == nil {
		_, p.err = fmt.Fprintf(p.out, format, args...)
	}
}
