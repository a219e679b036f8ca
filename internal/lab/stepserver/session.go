package stepserver

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// firstSession stores a value, reads it and deletes it.
func firstSession(c *client) {
	c.request("get fruit\r\n")            // before the set
	c.request("set fruit 5\r\napple\r\n") // a value of 5 bytes
	c.request("get fruit\r\n")            // after the set
	c.request("delete fruit\r\n")
	c.request("get fruit\r\n") // after the delete
}

// Session starts a step on a free loopback port, and shows on out what a client sends and receives.
func Session(step int, out io.Writer) error {
	const timeout = 30 * time.Second
	server, err := Start(step, "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer server.Close()
	socket, err := net.DialTimeout("tcp", server.Addr(), timeout)
	if err != nil {
		return err
	}
	socket.SetDeadline(time.Now().Add(timeout))
	c := &client{socket: socket, in: bufio.NewReader(socket), out: out}
	c.printf("client connects to %s\n", server.Addr())
	firstSession(c)
	socket.Close()
	c.printf("client closes the connection\n")
	return c.err
}

// A client prints its requests and their replies. After its first error, it does nothing.
type client struct {
	socket net.Conn
	in     *bufio.Reader
	out    io.Writer
	err    error
}

func (c *client) request(text string) {
	if c.err != nil {
		return
	}
	_, c.err = io.WriteString(c.socket, text)
	c.printf("client sends    %q\n", text)
	reply := c.readLine()
	if strings.HasPrefix(reply, "VALUE ") {
		reply += c.readLine() // the value, which has no line break in this session
		reply += c.readLine() // END
	}
	c.printf("server replies  %q\n", reply)
}

func (c *client) readLine() (line string) {
	if c.err == nil {
		line, c.err = c.in.ReadString('\n')
	}
	return line
}

func (c *client) printf(format string, args ...any) {
	if c.err == nil {
		_, c.err = fmt.Fprintf(c.out, format, args...)
	}
}
