//go:build linux

package main

import (
	"errors"
	"net"
	"time"

	"weensydb/internal/archive/logstream"
)

// startReader makes the requests of an archiver between bases, and discards the replies.
func startReader(addr string) (stop func() error, err error) {
	stream, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	marks, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, errors.Join(err, stream.Close())
	}
	ended := make(chan error, 1)
	go func() { ended <- readLog(logstream.New(stream, time.Minute), logstream.New(marks, time.Minute)) }()
	return func() error {
		stream.Close()
		marks.Close()
		if err := <-ended; !errors.Is(err, net.ErrClosed) {
			return err
		}
		return nil
	}, nil
}

// readLog returns when a connection fails.
func readLog(stream, marks *logstream.Conn) error {
	var marked time.Time
	_, err := stream.Watch("", nil)
	for err == nil {
		_, err = stream.Next()
		if err == nil && time.Since(marked) >= time.Second {
			marked = time.Now()
			_, err = marks.Status()
		}
	}
	return err
}
