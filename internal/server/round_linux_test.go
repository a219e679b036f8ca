package server

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// A roundRig is a loop that the test runs one round at a time, with clients on socket pairs.
type roundRig struct {
	*testing.T
	log     *hookedLog
	loop    *loop
	socks   []*sock
	clients []int // descriptors
}

// hookedLog calls before, if set, ahead of each request.
type hookedLog struct {
	prefetchLog
	log    *slowLog
	before func()
	manual bool // the test syncs the log itself
}

func (l *hookedLog) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	if l.before != nil {
		l.before()
	}
	if !l.manual {
		defer func() { l.log.sync(max(l.Stable(), res.Position)) }()
	}
	return l.log.Execute(req, res, t)
}

// bothWays runs a test with io_uring, and with ordinary system calls.
func bothWays(t *testing.T, clients int, test func(r *roundRig)) {
	t.Run("ring", func(t *testing.T) {
		r := newRoundRig(t, clients)
		r.needRing()
		if test(r); r.loop.round.ring == nil {
			t.Error("the ring was given up")
		}
	})
	t.Run("sendto", func(t *testing.T) {
		r := newRoundRig(t, clients)
		r.loop.round.closeRing()
		test(r)
	})
}

// needRing skips the test only if the kernel refuses io_uring, and fails it if openRing is broken.
func (r *roundRig) needRing() {
	params := [30]uint32{2: 1 << 7} // io_uring_params with IORING_SETUP_SUBMIT_ALL, from Linux 5.18
	fd, _, errno := syscall.Syscall(unix.SYS_IO_URING_SETUP, 1, uintptr(unsafe.Pointer(&params)), 0)
	if errno != 0 {
		r.Skip("the kernel refuses io_uring:", errno)
	}
	if syscall.Close(int(fd)); r.loop.round.ring == nil {
		r.Fatal("the kernel offers io_uring, but the loop has no ring")
	}
}

func newRoundRig(t *testing.T, clients int) *roundRig {
	log, config := newSlowLog(), testConfig(nil)
	r := &roundRig{T: t, log: &hookedLog{prefetchLog: prefetchLog{executorBackend: executorBackend{log}}, log: log}}
	config.Backend = r.log
	s := New(config)
	var err error
	if r.loop, err = newLoop(s); err != nil {
		t.Fatal(err)
	}
	for range clients {
		pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		file := os.NewFile(uintptr(pair[0]), "server")
		nc, err := net.FileConn(file)
		if file.Close(); err != nil {
			t.Fatal(err)
		}
		c := r.loop.newSock(wire.Memcache)
		c.init(nc.RemoteAddr(), nc.LocalAddr(), &s.env)
		if !s.addConn(c) {
			t.Fatal("the connection was refused")
		}
		c.serve(nc)
		r.socks, r.clients = append(r.socks, c), append(r.clients, pair[1])
	}
	t.Cleanup(func() {
		for i, c := range r.socks {
			if syscall.Close(r.clients[i]); c.fd >= 0 {
				r.loop.remove(c)
			}
		}
		r.loop.poller.close()
		r.loop.round.closeRing()
		if r.loop.pool.close(); s.env.Buffers.Used() != 0 {
			t.Errorf("%d bytes of buffers are still charged", s.env.Buffers.Used())
		}
	})
	r.round()
	r.round()
	return r
}

func (r *roundRig) round() {
	woken, _ := r.loop.takeWoken()
	r.loop.serve(r.loop.poller.poll())
	r.loop.heed(woken)
	r.loop.goOn()
}

func (r *roundRig) send(client int, request string) {
	r.Helper()
	if n, err := syscall.Write(r.clients[client], []byte(request)); n != len(request) {
		r.Fatalf("%d of %d bytes sent: %v", n, len(request), err)
	}
}

// receive runs rounds until the client has n bytes, or nothing more comes.
func (r *roundRig) receive(client, n int) string {
	got, buf := "", make([]byte, 64<<10)
	for idle := 0; len(got) < n && idle < 10; idle++ {
		if k, _ := syscall.Read(r.clients[client], buf); k > 0 {
			got, idle = got+string(buf[:k]), 0
		}
		r.round()
	}
	return got
}

func (r *roundRig) expect(client int, want string) {
	r.Helper()
	if got := r.receive(client, len(want)); got != want {
		r.Fatalf("client %d got %d bytes, %.80q; want %d bytes, %.80q", client, len(got), got, len(want), want)
	}
}

// store sets a key for each client, and returns the replies to their gets.
func (r *roundRig) store(size int) (replies []string) {
	for i := range r.clients {
		value := strings.Repeat(fmt.Sprint(i), size)
		r.send(i, fmt.Sprintf("set k%d 0 0 %d\r\n%s\r\n", i, size, value))
		r.expect(i, "STORED\r\n")
		replies = append(replies, fmt.Sprintf("VALUE k%d 0 %d\r\n%s\r\nEND\r\n", i, size, value))
	}
	r.round()
	return replies
}

// TestSyncReleasesABatch has more clients than one io_uring call takes. The last write is not synced with the others.
func TestSyncReleasesABatch(t *testing.T) {
	const last = 2*maxEvents + 2
	bothWays(t, last+1, func(r *roundRig) {
		r.round()
		r.log.manual = true
		for i := range r.clients {
			r.send(i, fmt.Sprintf("ma n%d N0 J%d v\r\n", i, 100+i))
			r.round()
		}
		r.log.log.sync(last)
		r.round()
		if ring := r.loop.round.ring; ring != nil && ring.sqTail.Load() != last {
			r.Errorf("%d replies were sent in batches, want %d", ring.sqTail.Load(), last)
		}
		if early := r.receive(last, 1); early != "" {
			r.Fatalf("%q was sent before its fsync", early)
		}
		r.log.log.sync(last + 1)
		r.socks[last].wake() // the first sync of a slowLog wakes all waiters
		for i := range r.clients {
			r.expect(i, fmt.Sprintf("VA 3\r\n%d\r\n", 100+i))
		}
	})
}

func TestRoundBatchesClients(t *testing.T) { bothWays(t, 3, batchesClients) }

func batchesClients(r *roundRig) {
	t := r.T
	replies := r.store(5)
	r.log.before = func() {
		for i, fd := range r.clients {
			if queueSize(fd, syscall.TIOCINQ) > 0 {
				t.Errorf("client %d has its reply before all requests were executed", i)
			}
		}
	}
	for i := range replies {
		r.send(i, fmt.Sprintf("get k%d\r\n", i))
	}
	written := r.loop.server.env.Gate.BytesWritten.Load()
	if r.round(); !slices.Equal(r.log.batches, []string{"k0 k1 k2"}) {
		t.Errorf("prefetched %q", r.log.batches)
	}
	if n := r.loop.server.env.Gate.BytesWritten.Load() - written; n != uint64(3*len(replies[0])) {
		t.Errorf("%d bytes are counted as written, want %d", n, 3*len(replies[0]))
	}
	for i, reply := range replies {
		r.expect(i, reply)
	}
}

// TestRoundKeepsUnsentReplies has clients that do not read until their sockets are full. Short replies
// are then refused as a whole, and long ones in part.
func TestRoundKeepsUnsentReplies(t *testing.T) {
	for _, gets := range []int{1, 15} {
		bothWays(t, 6, func(r *roundRig) { // more than the round's buffer holds
			t := r.T
			replies := r.store(1000)
			for _, c := range r.socks {
				syscall.SetsockoptInt(c.fd, syscall.SOL_SOCKET, syscall.SO_SNDBUF, 4<<10)
			}
			const rounds = 20
			for range rounds {
				for i := range replies {
					r.send(i, strings.Repeat(fmt.Sprintf("get k%d\r\n", i), gets))
				}
				r.round()
			}
			for i, c := range r.socks {
				if !c.behind || c.in != &r.loop.writes {
					t.Errorf("client %d does not read, but has no write timeout", i)
				}
			}
			for i, reply := range replies {
				r.expect(i, strings.Repeat(reply, rounds*gets))
			}
		})
	}
}

func TestRoundClosesBrokenConnection(t *testing.T) { bothWays(t, 2, closesBrokenConnection) }

func closesBrokenConnection(r *roundRig) {
	t := r.T
	replies := r.store(5)
	r.log.before = func() { syscall.Shutdown(r.clients[0], syscall.SHUT_RDWR) }
	r.send(0, "get k0\r\n")
	r.send(1, "get k1\r\n")
	if r.round(); r.socks[0].fd >= 0 {
		t.Error("the connection is still open")
	}
	r.expect(1, replies[1])
}

func TestRoundSurvivesRefusedRing(t *testing.T) {
	r := newRoundRig(t, 2)
	r.needRing()
	ring := r.loop.round.ring
	replies := r.store(5)
	defer syscall.Close(ring.fd)
	ring.fd = -1
	for range 2 {
		r.send(0, "get k0\r\n")
		r.send(1, "get k1\r\n")
		r.expect(0, replies[0])
		r.expect(1, replies[1])
	}
	if r.loop.round.ring != nil {
		t.Error("the ring is still in use")
	}
}

// TestRoundKeepsInput makes memory scarce between the reads of a round and its turns.
func TestRoundKeepsInput(t *testing.T) {
	r := newRoundRig(t, 2)
	replies := r.store(5)
	r.log.before = func() { r.loop.server.env.Buffers.SetLimit(0) }
	const gets = 2 * smallBuffer / len("get k1\r\n")
	r.send(0, "get k0\r\n")
	r.send(1, strings.Repeat("get k1\r\n", gets))
	r.expect(0, replies[0])
	r.expect(1, strings.Repeat(replies[1], gets))
}

func TestResetEndsAWaitForMemory(t *testing.T) {
	const reset, halfClosed = 0, 1
	r := newRoundRig(t, 2)
	budget := r.loop.server.env.Buffers
	r.send(reset, "mn\r\n") // closing with an unread reply resets a Unix socket
	r.round()
	budget.Force(2 * budget.Limit())
	r.round()
	for i := range r.clients {
		r.send(i, "get"+strings.Repeat(" ", 3000)+"key\r\n")
	}
	r.loop.pool.close() // its buffers would be enough
	r.round()
	if n := budget.Waiters(); n != 2 {
		t.Fatalf("%d clients wait for memory", n)
	}
	syscall.Shutdown(r.clients[halfClosed], syscall.SHUT_WR)
	syscall.Close(r.clients[reset])
	r.clients[reset] = -1
	r.round()
	if n := budget.Waiters(); n != 1 {
		t.Errorf("%d clients wait for memory after the reset", n)
	}
	budget.Refund(2 * budget.Limit())
	var got string
	testutil.Eventually(t, "a reply to the client that has not reset", func() bool {
		got = r.receive(halfClosed, len("END\r\n")) // the budget's timer wakes the session
		return got != ""
	})
	if got != "END\r\n" || budget.Contended() {
		t.Errorf("got %q, and %d clients wait for memory", got, budget.Waiters())
	}
}
