package clitest

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// Script starts a server that sends one reply for each read and closes the connection
// after the last.
func Script(t *testing.T, replies ...string) (addr string) {
	t.Helper()
	return testutil.Serve(t, func(conn net.Conn) {
		for _, reply := range replies {
			if _, err := conn.Read(make([]byte, 1<<10)); err != nil {
				return
			}
			io.WriteString(conn, reply)
		}
	})
}

// Silent starts a server that never replies.
func Silent(t *testing.T) (addr string) {
	return testutil.Listen(t).Addr().String() // the system accepts, nobody answers
}

// Ask sends requests, each with a reply of one line, and returns the last reply.
func Ask(t *testing.T, addr string, requests ...string) (reply string) {
	t.Helper()
	conn := testutil.Dial(t, addr)
	defer conn.Close()
	in := bufio.NewReader(conn)
	for _, request := range requests {
		_, err := io.WriteString(conn, request+"\r\n")
		if err == nil {
			reply, err = in.ReadString('\n')
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return strings.TrimSpace(reply)
}
