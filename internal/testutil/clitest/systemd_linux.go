package clitest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

// Systemd holds the listening sockets and the file descriptor store of one service, as systemd does.
type Systemd struct {
	t        *testing.T
	capacity int
	sockets  []*os.File
	notify   *net.UnixConn
	synced   chan struct{}

	mu    sync.Mutex // guards store
	store []*os.File // named by FDNAME
}

// NewSystemd returns one whose store holds so many descriptors.
func NewSystemd(t *testing.T, capacity int) *Systemd {
	notify, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(testutil.SocketDir(t), "notify")})
	testutil.Must(t, err)
	s := &Systemd{t: t, capacity: capacity, notify: notify, synced: make(chan struct{}, 1)}
	var receiving sync.WaitGroup
	receiving.Go(s.receive)
	t.Cleanup(func() {
		notify.Close()
		receiving.Wait()
		for _, f := range slices.Concat(s.sockets, s.store) {
			f.Close()
		}
	})
	return s
}

// Listen adds a socket, and returns its address.
func (s *Systemd) Listen(network, addr string) string {
	l, err := net.Listen(network, addr)
	testutil.Must(s.t, err)
	s.t.Cleanup(func() { l.Close() })
	file, err := l.(interface{ File() (*os.File, error) }).File()
	testutil.Must(s.t, err)
	s.sockets = append(s.sockets, file)
	return l.Addr().String()
}

func (s *Systemd) receive() {
	text, control := make([]byte, 4096), make([]byte, 4096)
	for {
		n, controlLen, _, _, err := s.notify.ReadMsgUnix(text, control)
		if err != nil {
			return
		}
		var fds []int
		if messages, _ := syscall.ParseSocketControlMessage(control[:controlLen]); len(messages) > 0 {
			fds, _ = syscall.ParseUnixRights(&messages[0])
		}
		s.handle(string(text[:n]), fds)
	}
}

func (s *Systemd) handle(message string, fds []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	command, name, _ := strings.Cut(message, "\nFDNAME=")
	for _, fd := range fds {
		if command != "FDSTORE=1\nFDPOLL=0" || len(s.store) == s.capacity {
			s.t.Errorf("systemd may discard a descriptor: it has %d, and receives %q", len(s.store), message)
		}
		s.store = append(s.store, os.NewFile(uintptr(fd), name))
	}
	switch command {
	case "FDSTOREREMOVE=1":
		s.store = slices.DeleteFunc(s.store, func(f *os.File) bool { return f.Name() == name && f.Close() == nil })
	case "SYNC":
		s.synced <- struct{}{}
	}
}

// Launch calls start with a command that gets the sockets and the store. The previous process must have ended.
// The notifications of the new one wait until start has returned, because they can close those files.
func (s *Systemd) Launch(start func(*exec.Cmd), words ...string) {
	_, err := s.notify.WriteTo([]byte("SYNC"), s.notify.LocalAddr())
	testutil.Must(s.t, err)
	testutil.Receive(s.t, "the earlier notifications", s.synced)
	s.mu.Lock()
	defer s.mu.Unlock()
	names := slices.Repeat([]string{"test.socket"}, len(s.sockets))
	for _, f := range s.store {
		names = append(names, f.Name())
	}
	cmd := exec.Command("sh", append([]string{
		"-c", `exec env LISTEN_PID=$$ "$@"`, "sh", fmt.Sprint("LISTEN_FDS=", len(names)),
		"LISTEN_FDNAMES=" + strings.Join(names, ":"), fmt.Sprint("FDSTORE=", s.capacity),
		"NOTIFY_SOCKET=" + s.notify.LocalAddr().String(),
	}, words...)...)
	cmd.ExtraFiles = slices.Concat(s.sockets, s.store)
	start(cmd)
}
