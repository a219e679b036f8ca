package backend

import (
	"os"
	"runtime"
	"sync"
	"syscall"
)

// yield lets other goroutines run, including those whose sockets have become ready. runtime.Gosched
// would not poll the network, and time.Sleep takes a millisecond in an idle process. So yield waits
// in the runtime's poller, for an event that it has just raised.
func yield() {
	event, raised := yieldEvent(), false
	if event == nil {
		runtime.Gosched()
		return
	}
	event.Read(func(fd uintptr) (done bool) {
		count := [8]byte{1}
		if raised {
			syscall.Read(int(fd), count[:])
			return true
		}
		_, err := syscall.Write(int(fd), count[:])
		raised = true
		return err != nil
	})
}

// yieldEvent returns the process's eventfd, or nil if it could not be opened.
var yieldEvent = sync.OnceValue(func() syscall.RawConn {
	fd, _, errno := syscall.RawSyscall(syscall.SYS_EVENTFD2, 0, syscall.O_CLOEXEC|syscall.O_NONBLOCK, 0)
	if errno != 0 {
		return nil
	}
	event, _ := os.NewFile(fd, "yield").SyscallConn() // it fails only for a nil file
	return event
})
