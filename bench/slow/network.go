//go:build linux

package slow

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"time"

	"weensydb/internal/base/sys/rawsock"
	"weensydb/internal/clients/load"
)

// A Network is a set of TCP proxies on loopback that delay all data by half a round trip in each
// direction. It does not delay TCP's own handshake, limit the bandwidth or lose packets.
type Network struct{ *helper }

// StartNetwork returns a Network, which must be closed.
func StartNetwork(roundTrip time.Duration) (*Network, error) {
	h, err := startHelper(config{Delay: roundTrip / 2})
	if err != nil {
		return nil, err
	}
	return &Network{h}, nil
}

// Proxy returns a new address that leads to target through the delay.
func (n *Network) Proxy(target string) (string, error) { return n.ask(target) }

// TimeRoundTrip returns the median time for the echo of one byte through a proxy.
func (n *Network) TimeRoundTrip(echoes int) (time.Duration, error) {
	near, far, err := n.connect()
	if err != nil {
		return 0, err
	}
	defer near.Close()
	defer far.Close()
	var took load.Sample
	for range echoes {
		began := time.Now()
		if err := passByte(near, far); err != nil {
			return 0, err
		}
		if err := passByte(far, near); err != nil {
			return 0, err
		}
		took = append(took, float64(time.Since(began)))
	}
	return time.Duration(took.Median()), nil
}

// connect returns both ends of a connection through a new proxy.
func (n *Network) connect() (near, far net.Conn, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer listener.Close()
	addr, err := n.Proxy(listener.Addr().String())
	if err != nil {
		return nil, nil, err
	}
	if near, err = net.Dial("tcp", addr); err != nil {
		return nil, nil, err
	}
	if far, err = listener.Accept(); err != nil {
		near.Close()
	}
	return near, far, err
}

func passByte(from io.Writer, to io.Reader) error {
	var b [1]byte
	if _, err := from.Write(b[:]); err != nil {
		return err
	}
	_, err := to.Read(b[:])
	return err
}

// serveNetwork answers each address on standard input with the address of a new proxy for it.
func serveNetwork(delay time.Duration) error {
	runtime.GOMAXPROCS(1) // handing data to another thread would cost more than copying it
	targets := bufio.NewScanner(os.Stdin)
	for targets.Scan() {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		go accept(listener, targets.Text(), delay)
		fmt.Println(listener.Addr())
	}
	return targets.Err()
}

func accept(listener net.Listener, target string, delay time.Duration) {
	for {
		near, err := listener.Accept()
		if err != nil {
			fmt.Fprintln(os.Stderr, "slow:", err)
			os.Exit(1)
		}
		go relay(near.(*net.TCPConn), target, delay)
	}
}

// relay connects near to target, until both directions have ended.
func relay(near *net.TCPConn, target string, delay time.Duration) {
	defer near.Close()
	conn, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	far := conn.(*net.TCPConn)
	defer far.Close()
	done := make(chan struct{})
	go func() {
		forward(near, far, delay)
		close(done)
	}()
	forward(far, near, delay)
	<-done
}

// A segment is the data of one read, with the time at which to deliver it.
type segment struct {
	data []byte
	due  time.Time
}

const (
	segmentSize = 256 << 10
	maxInFlight = 1024 // segments in one direction of a connection

	// A read of bulkSize is probably part of a stream. The next read then waits for a twentieth of the delay,
	// up to maxPause, because waking for every write of the sender costs more than copying its data.
	bulkSize = 16 << 10
	maxPause = 500 * time.Microsecond
)

// spareBuffers are shared by all connections.
var spareBuffers = make(chan []byte, 256)

func takeBuffer() []byte {
	select {
	case buffer := <-spareBuffers:
		return buffer
	default:
		return make([]byte, segmentSize)
	}
}

// recycle keeps the buffer of a delivered segment, unless it is a small copy.
func recycle(data []byte) {
	if cap(data) != segmentSize {
		return
	}
	select {
	case spareBuffers <- data[:segmentSize]:
	default:
	}
}

// forward copies one direction of a connection. It keeps reading while earlier data is in flight.
func forward(from, to *net.TCPConn, delay time.Duration) {
	inFlight := make(chan segment, maxInFlight)
	go receive(rawsock.Wrap(from), inFlight, delay)
	if err := deliver(inFlight, rawsock.Wrap(to)); err != nil {
		from.Close()
		for range inFlight { // until receive has returned
		}
	}
	to.CloseWrite()
}

func receive(from io.Reader, inFlight chan<- segment, delay time.Duration) {
	defer close(inFlight)
	timer, err := NewTimer()
	if err != nil {
		return
	}
	defer timer.Close()
	pause := min(delay/20, maxPause)
	buffer := takeBuffer()
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		now := time.Now()
		if n < bulkSize {
			inFlight <- segment{bytes.Clone(buffer[:n]), now.Add(delay)}
			continue
		}
		inFlight <- segment{buffer[:n], now.Add(delay)}
		buffer = takeBuffer()
		if n == segmentSize {
			continue // more is waiting
		}
		if err := timer.SleepUntil(now.Add(pause)); err != nil {
			return
		}
	}
}

func deliver(inFlight <-chan segment, to io.Writer) error {
	timer, err := NewTimer()
	if err != nil {
		return err
	}
	defer timer.Close()
	for s := range inFlight {
		if err := timer.SleepUntil(s.due); err != nil {
			return err
		}
		if _, err := to.Write(s.data); err != nil {
			return err
		}
		recycle(s.data)
	}
	return nil
}
