package ipc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// A Method is a kind of communication.
type Method struct {
	Name, Summary string

	connect func(*session) (exchange, error)                         // in the measuring process
	listen  func(setup) (addr string, serve func() error, err error) // in the echo process
}

// Methods are all that can be measured.
var Methods = []Method{
	{"call", "a procedure call that copies the message, within one process", connectCall, nil},
	{"shm", "a region of shared memory that both processes poll", connectRegion, listenRegion},
	{"pipe", "two anonymous pipes", connectPipe, listenPipe},
	{"file", "a temporary file that both processes poll, without fsync", connectFile, listenFile},
	{"unix", "a Unix stream socket", connectUnix, listenUnix},
	{"udp", "UDP on the loopback interface", connectUDP, listenUDP},
	{"tcp", "TCP on the loopback interface", connectTCP, listenTCP},
	{"rpc", "a unary gRPC call over HTTP/2 on the loopback interface, without TLS", connectRPC, listenRPC},
}

const (
	anyPort     = "127.0.0.1:0"
	maxDatagram = 65_507
)

func connectCall(*session) (exchange, error) { return echoByCall, nil }

// echoByCall is a round trip within one process.
func echoByCall(request, reply []byte) error {
	copy(reply, request)
	return nil
}

// overStream also serves a connected datagram socket, on which one read returns one whole reply.
func overStream(r io.Reader, w io.Writer) exchange {
	return func(request, reply []byte) error { return echoByStream(r, w, request, reply) }
}

// echoByStream is a round trip through another process.
func echoByStream(r io.Reader, w io.Writer, request, reply []byte) error {
	if _, err := w.Write(request); err != nil { // a system call
		return err
	}
	_, err := io.ReadFull(r, reply) // sleeps until the reply arrives
	return err
}

// echoStream is the other process.
func echoStream(r io.Reader, w io.Writer, size int) error {
	message := make([]byte, size)
	for {
		_, err := io.ReadFull(r, message) // sleeps until a request arrives
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if _, err := w.Write(message); err != nil {
			return err
		}
	}
}

func connectPipe(s *session) (exchange, error) {
	_, err := s.start()
	return overStream(s.out, s.in), err
}

func listenPipe(setup) (string, func() error, error) { return "", nil, nil }

// dial starts the echo process and connects to it. The end of the session interrupts a read.
func (s *session) dial(network string) (net.Conn, error) {
	addr, err := s.start()
	if err != nil {
		return nil, err
	}
	conn, err := new(net.Dialer).DialContext(s.ctx, network, addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(s.ctx, func() { conn.Close() })
	return conn, nil
}

func listenStream(network, addr string, size int) (string, func() error, error) {
	listener, err := net.Listen(network, addr)
	if err != nil {
		return "", nil, err
	}
	return listener.Addr().String(), func() error {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		return echoStream(conn, conn, size)
	}, nil
}

func connectUnix(s *session) (exchange, error) {
	dir, err := s.tempDir()
	if err != nil {
		return nil, err
	}
	s.Name = filepath.Join(dir, "socket")
	conn, err := s.dial("unix")
	return overStream(conn, conn), err
}

func listenUnix(s setup) (string, func() error, error) { return listenStream("unix", s.Name, s.Size) }

func connectTCP(s *session) (exchange, error) {
	conn, err := s.dial("tcp")
	return overStream(conn, conn), err
}

func listenTCP(s setup) (string, func() error, error) { return listenStream("tcp", anyPort, s.Size) }

func connectUDP(s *session) (exchange, error) {
	if s.Size > maxDatagram {
		return nil, unavailable{fmt.Errorf("a datagram holds at most %d bytes", maxDatagram)}
	}
	conn, err := s.dial("udp")
	if err != nil {
		return nil, err
	}
	return overStream(conn, conn), allowLargeDatagrams(conn.(*net.UDPConn))
}

// allowLargeDatagrams is for macOS, where the send buffer limits a datagram to 9,216 bytes.
func allowLargeDatagrams(conn *net.UDPConn) error { return conn.SetWriteBuffer(2 * maxDatagram) }

func listenUDP(s setup) (string, func() error, error) {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return "", nil, err
	}
	if err := allowLargeDatagrams(conn); err != nil {
		return "", nil, err
	}
	return conn.LocalAddr().String(), func() error {
		for message := make([]byte, s.Size); ; {
			n, sender, err := conn.ReadFromUDPAddrPort(message)
			if err != nil {
				return err
			}
			if _, err := conn.WriteToUDPAddrPort(message[:n], sender); err != nil {
				return err
			}
		}
	}, nil
}

const echoProcedure = "/weensydb.lab.EchoService/Echo"

func plainHTTP2() *http.Protocols {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	return protocols
}

func connectRPC(s *session) (exchange, error) {
	addr, err := s.start()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{Protocols: plainHTTP2()}
	context.AfterFunc(s.ctx, transport.CloseIdleConnections)
	client := connect.NewClient[wrapperspb.BytesValue, wrapperspb.BytesValue](&http.Client{Transport: transport}, "http://"+addr+echoProcedure,
		connect.WithGRPC(), connect.WithAcceptCompression("gzip", nil, nil))
	return func(request, reply []byte) error {
		response, err := client.CallUnary(s.ctx, connect.NewRequest(wrapperspb.Bytes(request)))
		if err != nil {
			return err
		}
		if got := response.Msg.Value; len(got) != len(reply) {
			return fmt.Errorf("a reply has %d bytes instead of %d", len(got), len(reply))
		}
		copy(reply, response.Msg.Value)
		return nil
	}, nil
}

func listenRPC(setup) (string, func() error, error) {
	listener, err := net.Listen("tcp", anyPort)
	if err != nil {
		return "", nil, err
	}
	echo := func(_ context.Context, request *wrapperspb.BytesValue) (*wrapperspb.BytesValue, error) {
		return request, nil
	}
	server := &http.Server{Protocols: plainHTTP2(), Handler: connect.NewUnaryHandlerSimple(echoProcedure, echo, connect.WithReadMaxBytes(2*MaxSize))}
	return listener.Addr().String(), func() error { return server.Serve(listener) }, nil
}
