//go:build linux

package cluster

import (
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

// A network is a TCP proxy before the peer port of each node. The traffic is encrypted, so a proxy
// identifies the dialing node by looking up which of the test's processes owns the socket.
type network struct {
	mu      sync.Mutex
	changed *sync.Cond
	nodes   []*node
	cuts    []link
	heals   int // that dropped the stalled connections
}

// A link is the connections that one node dials to another. Raft messages travel in that
// direction only, so cutting one link is a one-way partition.
type link struct{ from, to *node }

func newNetwork() *network {
	w := new(network)
	w.changed = sync.NewCond(&w.mu)
	return w
}

// attach makes n advertise a proxy.
func (w *network) attach(t *testing.T, n *node) {
	n.advertise = testutil.ReserveAddr(t)
	listener, err := net.Listen("tcp", n.advertise)
	check(t, err)
	if _, err := socketInode(listener.Addr().(*net.TCPAddr), &net.TCPAddr{IP: net.IPv4zero}); err != nil {
		listener.Close()
		testutil.Lacks(t, "a kernel with CONFIG_INET_DIAG: "+err.Error())
	}
	w.mu.Lock()
	w.nodes = append(w.nodes, n)
	w.mu.Unlock()
	t.Cleanup(func() {
		listener.Close()
		w.heal(true)
	})
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go w.forward(conn.(*net.TCPConn), n)
		}
	}()
}

// cut stalls the present and future connections of the links.
func (w *network) cut(links ...link) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cuts = append(w.cuts, links...)
}

// heal ends all cuts. Stalled connections are dropped, or else deliver their data late.
func (w *network) heal(drop bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.cuts = nil; drop {
		w.heals++
	}
	w.changed.Broadcast()
}

// pass waits while a connection is cut, and reports whether it may go on. It calls dialer, which
// is slow, only if the result matters.
func (w *network) pass(dialer func() *node, to *node) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.ContainsFunc(w.cuts, func(l link) bool { return l.to == to }) {
		return true
	}
	heals := w.heals
	w.mu.Unlock()
	from := dialer()
	w.mu.Lock()
	for slices.Contains(w.cuts, link{from, to}) {
		w.changed.Wait()
	}
	return from != nil && w.heals == heals
}

func (w *network) forward(in *net.TCPConn, to *node) {
	defer in.Close()
	from := sync.OnceValue(func() *node { return w.owner(in) })
	if !w.pass(from, to) {
		return
	}
	conn, err := net.Dial("tcp", to.peer)
	if err != nil {
		return
	}
	out := conn.(*net.TCPConn)
	defer out.Close()
	pump := func(dst, src *net.TCPConn) {
		defer dst.CloseWrite()
		for buffer := make([]byte, 32<<10); ; {
			n, err := src.Read(buffer)
			if !w.pass(from, to) {
				in.Close()
				out.Close()
				return
			}
			if err != nil {
				return
			}
			if _, err := dst.Write(buffer[:n]); err != nil {
				src.Close()
				return
			}
		}
	}
	var back sync.WaitGroup
	back.Go(func() { pump(in, out) })
	pump(out, in)
	back.Wait()
}

// owner returns the node whose process has the other end of an accepted connection, or nil if
// that end is closed or belongs to no node.
func (w *network) owner(conn *net.TCPConn) *node {
	inode, err := socketInode(conn.RemoteAddr().(*net.TCPAddr), conn.LocalAddr().(*net.TCPAddr))
	if err != nil {
		return nil
	}
	w.mu.Lock()
	nodes := w.nodes
	w.mu.Unlock()
	socket := fmt.Sprintf("socket:[%d]", inode)
	for _, n := range nodes {
		dir := fmt.Sprintf("/proc/%d/fd/", n.pid.Load())
		files, _ := os.ReadDir(dir) // the process may have ended
		for _, file := range files {
			if name, _ := os.Readlink(dir + file.Name()); name == socket {
				return n
			}
		}
	}
	return nil
}

// socketInode looks up one IPv4 socket with sock_diag(7). Reading /proc/net/tcp is too slow.
func socketInode(local, remote *net.TCPAddr) (uint32, error) {
	const sockDiagByFamily, inodeOffset = 20, 68
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return 0, err
	}
	defer syscall.Close(fd)
	request := struct {
		syscall.NlMsghdr
		Family, Protocol, _, _ uint8
		States                 uint32
		Ports                  [4]byte
		Local, Remote          [16]byte
		Interface              uint32
		Cookie                 uint64
	}{Family: syscall.AF_INET, Protocol: syscall.IPPROTO_TCP, States: math.MaxUint32, Cookie: math.MaxUint64}
	request.NlMsghdr = syscall.NlMsghdr{Len: uint32(binary.Size(request)), Type: sockDiagByFamily, Flags: syscall.NLM_F_REQUEST}
	binary.BigEndian.PutUint32(request.Ports[:], uint32(local.Port)<<16|uint32(remote.Port))
	copy(request.Local[:], local.IP.To4())
	copy(request.Remote[:], remote.IP.To4())
	message, _ := binary.Append(nil, binary.NativeEndian, request) // it has a fixed size
	if _, err := syscall.Write(fd, message); err != nil {
		return 0, err
	}
	reply := make([]byte, 1<<10)
	if _, err := syscall.Read(fd, reply); err != nil {
		return 0, err
	}
	body := reply[syscall.NLMSG_HDRLEN:]
	if binary.NativeEndian.Uint16(reply[4:]) == syscall.NLMSG_ERROR {
		return 0, syscall.Errno(-int32(binary.NativeEndian.Uint32(body)))
	}
	return binary.NativeEndian.Uint32(body[inodeOffset:]), nil
}
