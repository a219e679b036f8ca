//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"runtime"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/base/chans"
)

// maxBareValue keeps the requests of a bareConn within any server's flow control, which it does not follow.
const maxBareValue = 256

// A bareConn is a gRPC client for small unary calls, without deadlines. It takes much less CPU time than
// grpc-go, so that the server limits the throughput.
type bareConn struct {
	net.Conn
	wake chan struct{} // of the writer; holds one token
	dead chan struct{}

	mu      sync.Mutex
	out     bytes.Buffer
	framer  *http2.Framer // writes to out
	block   bytes.Buffer
	encoder *hpack.Encoder // writes to block
	next    uint32
	calls   map[uint32]*bareCall
}

type bareCall struct {
	reply []byte
	done  chan error
}

func dialBare(addr string) (*bareConn, error) {
	socket, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &bareConn{Conn: socket, wake: make(chan struct{}, 1), dead: make(chan struct{}), next: 1, calls: map[uint32]*bareCall{}}
	c.framer, c.encoder = http2.NewFramer(&c.out, nil), hpack.NewEncoder(&c.block)
	c.out.WriteString(http2.ClientPreface)
	c.framer.WriteSettings()
	c.framer.WriteWindowUpdate(0, math.MaxInt32/2) // more than a round receives
	chans.Signal(c.wake)
	go c.read()
	go c.write()
	return c, nil
}

func (c *bareConn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, errors.ErrUnsupported
}

func (c *bareConn) Invoke(ctx context.Context, path string, request, reply any, _ ...grpc.CallOption) error {
	message, err := proto.MarshalOptions{}.MarshalAppend(make([]byte, 5, 2*maxBareValue), request.(proto.Message))
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(message[1:], uint32(len(message)-5))
	call := &bareCall{done: make(chan error, 1)}
	c.send(call, path, message)
	select {
	case err = <-call.done:
	case <-c.dead:
		err = net.ErrClosed
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return err
	}
	return proto.Unmarshal(call.reply[min(5, len(call.reply)):], reply.(proto.Message))
}

func (c *bareConn) send(call *bareCall, path string, message []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.block.Reset()
	for _, field := range [][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", path}, {":authority", "localhost"},
		{"content-type", "application/grpc"}, {"user-agent", "bench"}, {"te", "trailers"},
	} {
		c.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]})
	}
	c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: c.next, BlockFragment: c.block.Bytes(), EndHeaders: true})
	c.framer.WriteData(c.next, true, message)
	c.calls[c.next] = call
	c.next += 2
	chans.Signal(c.wake)
}

func (c *bareConn) write() {
	for batch := []byte(nil); ; {
		select {
		case <-c.wake:
		case <-c.dead:
			return
		}
		runtime.Gosched() // other callers add to the batch
		c.mu.Lock()
		batch = append(batch[:0], c.out.Bytes()...)
		c.out.Reset()
		c.mu.Unlock()
		if len(batch) > 0 {
			c.Write(batch) // after an error, read fails too
		}
	}
}

func (c *bareConn) read() {
	defer close(c.dead)
	var status string
	decoder := hpack.NewDecoder(4096, func(f hpack.HeaderField) {
		if f.Name == "grpc-status" {
			status = f.Value
		}
	})
	framer := http2.NewFramer(nil, bufio.NewReaderSize(c.Conn, 64<<10))
	framer.SetReuseFrames()
	for {
		frame, err := framer.ReadFrame()
		if err != nil {
			return
		}
		status = ""
		if f, ok := frame.(*http2.HeadersFrame); ok {
			decoder.Write(f.HeaderBlockFragment()) // after an error, there is no status
			decoder.Close()
		}
		c.handle(frame, status)
	}
}

func (c *bareConn) handle(frame http2.Frame, status string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	stream := frame.Header().StreamID
	switch f := frame.(type) {
	case *http2.SettingsFrame:
		if !f.IsAck() {
			c.framer.WriteSettingsAck()
			chans.Signal(c.wake)
		}
	case *http2.PingFrame:
		c.framer.WritePing(true, f.Data)
		chans.Signal(c.wake)
	case *http2.DataFrame:
		c.calls[stream].reply = append(c.calls[stream].reply, f.Data()...)
	case *http2.HeadersFrame:
		if f.StreamEnded() {
			c.finish(stream, status)
		}
	case *http2.RSTStreamFrame:
		c.finish(stream, f.ErrCode.String())
	}
}

func (c *bareConn) finish(stream uint32, status string) {
	call := c.calls[stream]
	delete(c.calls, stream)
	switch {
	case call == nil:
	case status == "0":
		call.done <- nil
	default:
		call.done <- fmt.Errorf("the call ended with status %q", status)
	}
}
