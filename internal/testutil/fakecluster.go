package testutil

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// A FakeCluster is two proxies in front of one server. They answer "role" as the nodes of a
// cluster do, and change the leader at a chosen request. The first one leads initially.
type FakeCluster struct {
	Addrs [2]string

	leader atomic.Int32
	frozen [2]atomic.Bool
	next   atomic.Pointer[plannedFault]
}

// A Fault is how a leader of a FakeCluster ends.
type Fault int

const (
	Resign Fault = iota // answers "not leader" instead of executing the request
	Crash               // executes the request, and closes without a reply
	Depose              // executes the request, and answers "outcome unknown"
	Freeze              // never answers again, on any connection
)

type plannedFault struct {
	Fault
	prefix string
}

// NewFakeCluster serves until the test ends. backend is a TCP address.
func NewFakeCluster(t testing.TB, backend string) *FakeCluster {
	f := new(FakeCluster)
	for i := range f.Addrs {
		f.Addrs[i] = Serve(t, func(near net.Conn) {
			if far, err := net.Dial("tcp", backend); err == nil {
				f.carry(int32(i), near, far.(*net.TCPConn))
			}
		})
	}
	return f
}

// List returns the addresses with a comma between them.
func (f *FakeCluster) List() string { return strings.Join(f.Addrs[:], ",") }

// FailAt plans a change of leader at the next request line with the prefix.
func (f *FakeCluster) FailAt(prefix string, fault Fault) { f.next.Store(&plannedFault{fault, prefix}) }

// Failed reports whether the planned change has happened.
func (f *FakeCluster) Failed() bool { return f.next.Load() == nil }

func (f *FakeCluster) carry(node int32, near net.Conn, far *net.TCPConn) {
	var replies sync.WaitGroup
	var mute atomic.Bool
	replies.Go(func() {
		buffer := make([]byte, 4096)
		for n, err := far.Read(buffer); err == nil; n, err = far.Read(buffer) {
			if !mute.Load() && !f.frozen[node].Load() {
				near.Write(buffer[:n])
			}
		}
	})
	last := f.forward(node, near, far, &mute)
	far.CloseWrite()
	replies.Wait()
	far.Close()
	io.WriteString(near, last)
	near.(*net.TCPConn).CloseWrite()
	io.Copy(io.Discard, near) // a close with unread input would reset the connection
}

// forward passes requests on until the connection is to end, and returns its last line.
func (f *FakeCluster) forward(node int32, near, far net.Conn, mute *atomic.Bool) (last string) {
	leader := f.leader.Load()
	for in := bufio.NewReader(near); ; {
		line, err := nextLine(in)
		switch planned := f.next.Load(); {
		case err != nil:
			return ""
		case f.frozen[node].Load():
		case f.leader.Load() != leader:
			return "SERVER_ERROR not leader\r\n"
		case line == "role\r\n" && node == leader:
			io.WriteString(near, "ROLE leader\r\n")
		case line == "role\r\n":
			io.WriteString(near, "ROLE follower\r\n")
		case planned != nil && strings.HasPrefix(Unstamped(line), planned.prefix) && f.next.CompareAndSwap(planned, nil):
			f.frozen[node].Store(planned.Fault == Freeze)
			f.leader.Store(1 - leader)
			switch planned.Fault {
			case Resign:
				return "SERVER_ERROR not leader\r\n"
			case Depose:
				last = "SERVER_ERROR outcome unknown\r\n"
				fallthrough
			case Crash:
				mute.Store(true)
				io.WriteString(far, line)
				return last
			}
		default:
			io.WriteString(far, line)
		}
	}
}

// Unstamped returns a request line without its stamp.
func Unstamped(line string) string {
	if strings.HasPrefix(line, "@") {
		_, line, _ = strings.Cut(line, " ")
	}
	return line
}

// nextLine returns a line, or as much of it as has arrived: a value may have no line end.
func nextLine(in *bufio.Reader) (string, error) {
	if _, err := in.Peek(1); err != nil {
		return "", err
	}
	arrived, _ := in.Peek(in.Buffered())
	line := strings.SplitAfterN(string(arrived), "\n", 2)[0]
	in.Discard(len(line))
	return line, nil
}
