package client

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

const longWait = testutil.Timeout

var must = testutil.Must

// A talk is what a false server says on one connection. Its end closes it.
type talk func(in *bufio.Reader, out io.Writer) error

// serveTalk lets speak answer every connection until the test ends.
func serveTalk(t testing.TB, speak talk) (addr string) {
	return testutil.Serve(t, func(c net.Conn) { speak(bufio.NewReader(c), c) })
}

// greeted is a talk that begins as a server does that knows transactions.
func greeted(speak talk) talk {
	return func(in *bufio.Reader, out io.Writer) error {
		for _, want := range []string{"version\r\n", "mn\r\n", "begin\r\n", "abort\r\n", "nowait\r\n"} {
			if got, err := in.ReadString('\n'); err != nil || got != want {
				return errors.Join(err, fmt.Errorf("%q instead of %q", got, want))
			}
		}
		if _, err := io.WriteString(out, "VERSION 1.6.45\r\nMN\r\nOK\r\nOK\r\nOK\r\n"); err != nil {
			return err
		}
		return speak(in, out)
	}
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
