package client

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/version"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/simnet"
	"weensydb/internal/wire"
)

const longWait = testutil.Timeout

var must = testutil.Must

// A talk is what a false server says on one connection. Its end closes it.
type talk func(in *bufio.Reader, out io.Writer) error

// serveTalk lets speak answer every connection until the test ends.
func serveTalk(t testing.TB, speak talk) (addr string) {
	return testutil.Serve(t, func(c net.Conn) { speak(bufio.NewReader(c), c) })
}

// simulateTalk is serveTalk for a testing/synctest bubble.
func simulateTalk(t *testing.T, speak talk) (addr string) {
	network := simnet.New(1)
	t.Cleanup(network.Close)
	server := network.NewHost().Start()
	t.Cleanup(server.Kill)
	listener, err := server.Listen(":11211")
	must(t, err)
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				speak(bufio.NewReader(c), c)
			}()
		}
	}()
	return listener.Addr().String()
}

// greeted is a talk that begins as a WeensyDB server does.
func greeted(speak talk) talk {
	return func(in *bufio.Reader, out io.Writer) error {
		for _, step := range [][2]string{
			{"version", "VERSION " + version.Protocol()}, {"nowait", "OK"}, {"protocol stamps", wire.ErrStampsNoLog},
			{"identity", "IDENTITY 00000000000000ab"},
		} {
			if got, err := in.ReadString('\n'); err != nil || got != step[0]+"\r\n" {
				return errors.Join(err, fmt.Errorf("%q instead of %q", got, step[0]))
			}
			if _, err := io.WriteString(out, step[1]+"\r\n"); err != nil {
				return err
			}
		}
		return speak(in, out)
	}
}

// connOver returns a connection that needs no greeting.
func connOver(socket net.Conn, timeout time.Duration, room int) *conn {
	n := new(conn)
	n.adopt(&textconn.Conn{Conn: socket, Dialect: protocol, Timeout: timeout, Room: room})
	return n
}

// openTalk opens a client with one connection to a false server, until the test ends.
func openTalk(t *testing.T, speak talk) *Client {
	t.Helper()
	cl, err := Open(Config{Addr: serveTalk(t, speak), Conns: 1, Timeout: longWait})
	must(t, err)
	t.Cleanup(func() { must(t, cl.Close()) })
	return cl
}

// eachLine is a talk that writes what answer returns for each line.
func eachLine(answer func(line string) string) talk {
	return func(in *bufio.Reader, out io.Writer) error {
		for {
			line, err := in.ReadString('\n')
			if err != nil {
				return err
			}
			if _, err := io.WriteString(out, answer(line)); err != nil {
				return err
			}
		}
	}
}

// echo answers every mg with the key as its value, and calls each before.
func echo(each func()) talk {
	return eachLine(func(line string) string {
		each()
		key := strings.Fields(line)[1]
		return fmt.Sprintf("VA %d f0 c1 t-1\r\n%s\r\n", len(key), key)
	})
}
